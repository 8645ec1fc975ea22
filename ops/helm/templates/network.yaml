{{- $ports := include "sequencer.ports" . | fromYamlArray }}
{{- range $name, $service := .Values.services }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  labels: {{- include "sequencer.labels" $ | nindent 4 }}
  annotations: {{ toJson $service.annotations }}
spec:
  {{- toYaml $service.spec | nindent 2 }}
  {{- /* A node gets ready only with its peers and its signer, and the batcher of a halted set has blocks to post. */}}
  publishNotReadyAddresses: {{ ne $name "rpc" }}
  selector: {{- include "sequencer.selector" $ | nindent 4 }}
  ports:
    {{- range $ports }}
    {{- if eq .service $name }}
    - {name: {{ .name }}, port: {{ .port }}}
    {{- end }}
    {{- end }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "sequencer.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "sequencer.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- $from := .Values.networkPolicy.from }}
    {{- range $ports }}
    {{- if get $from .key }}
    - {ports: [{port: {{ .port }}}], from: {{ get $from .key | toJson }}}
    {{- else if and (ne .service "internal") (not (hasKey $from .key)) }}
    - {ports: [{port: {{ .port }}}]}
    {{- end }}
    {{- end }}
{{- end }}
