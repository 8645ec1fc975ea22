apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-settings
  labels: {{- include "sequencer.labels" . | nindent 4 }}
data:
  signers.json: {{ toJson .Values.signers | quote }}
  {{- /* For op-shared-sequencer in the pod. op-node has the same in its environment. */}}
  op-node.env: |
    {{- range $name, $value := include "sequencer.settings" . | fromJson }}
    {{ $name }}={{ quote $value }}
    {{- end }}
  {{- if .Values.card }}
  {{- $neighbours := include "sequencer.neighbours" . | fromJson }}
  card.json: {{ quote .Values.card }}
  operators.json: {{ required "operators is missing: expected --set-file operators=operators.json" .Values.operators | quote }}
  peers: {{ join "\n" $neighbours.peers | quote }}
  {{- range $i, $c := .Values.chains }}
  {{- with $c.forwardCA }}
  forward-ca-{{ int64 $c.id }}.crt: {{ quote . }}
  {{- end }}
  {{- if and (or (eq $.Values.role "operator") $c.replicas) (eq $.Values.client.kind "op-geth") }}
  {{- $enodes := dig (int64 $c.id | toString) list $neighbours.enodes | toJson }}
  op-geth-{{ int64 $c.id }}.toml: |
    [Node.P2P]
    ListenAddr = "{{ include "sequencer.listen" $ }}:{{ add (get $.Values.ports "client-p2p") $i }}"
    StaticNodes = {{ $enodes }}
    TrustedNodes = {{ $enodes }}
  {{- end }}
  {{- end }}
  {{- end }}
{{- with include "sequencer.daServers" . }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-da-servers
  labels: {{- include "sequencer.labels" $ | nindent 4 }}
stringData: {{- . | nindent 2 }}
{{- end }}
