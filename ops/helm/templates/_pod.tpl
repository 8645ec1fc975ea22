{{- /* What the node's pod and that of a Job share. It ends in the list of volumes. */}}
{{- define "sequencer.pod" -}}
automountServiceAccountToken: false
{{- /* A Service called op-node would set variables that op-node reads. */}}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
{{- with .Values.scheduling }}
{{ toYaml . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
volumes:
  - {name: node, persistentVolumeClaim: {claimName: {{ .Release.Name }}-node}}
  - {name: settings, configMap: {name: {{ .Release.Name }}-settings}}
  - {name: secrets, secret: {secretName: {{ quote .Values.secret }}, defaultMode: 0440}}
  - {name: pod, emptyDir: {medium: Memory}}
  - {name: tmp, emptyDir: {}}
  {{- with .Values.tlsSecret }}
  - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
  {{- end }}
  {{- with .Values.chainFiles.volume }}
  - {{ merge (dict "name" "chains") . | toJson }}
  {{- end }}
{{- end }}

{{- define "sequencer.confined" -}}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{- /* What containers of op-node's image share. It ends in the list of variables. */}}
{{- define "sequencer.container" -}}
image: {{ quote .Values.image }}
resources: {{ toJson .Values.node.resources }}
{{ include "sequencer.confined" . }}
volumeMounts:
  - {name: node, mountPath: /data}
  - {name: settings, mountPath: /etc/op-shared-sequencer, readOnly: true}
  - {name: secrets, mountPath: /secrets, readOnly: true}
  - {name: pod, mountPath: /pod}
  - {name: tmp, mountPath: /tmp}
  {{- if .Values.tlsSecret }}
  - {name: tls, mountPath: /tls, readOnly: true}
  {{- end }}
  {{- if .Values.chainFiles.volume }}
  - {name: chains, mountPath: /chains, readOnly: true}
  {{- end }}
env:
  - {name: OP_SHARED_SEQUENCER_DIR, value: /etc/op-shared-sequencer/}
  {{- range $name, $key := dict "OP_SUPERNODE_L1_ETH_RPC" "l1" "OP_SUPERNODE_L1_BEACON" "l1-beacon" "OP_SHARED_SEQUENCER_L1" "l1" }}
  - {name: {{ $name }}, valueFrom: {secretKeyRef: {name: {{ quote $.Values.secret }}, key: {{ $key }}}}}
  {{- end }}
  {{- range .Values.chains }}
  {{- if .daServer }}
  {{- $secret := kindIs "string" .daServer | ternary (print $.Release.Name "-da-servers") $.Values.secret }}
  - {name: OP_SUPERNODE_VN_{{ int64 .id }}_ALTDA_DA_SERVER, valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: da-server-{{ int64 .id }}}}}
  {{- end }}
  {{- end }}
{{- end }}

{{- /* Without a card it makes the keys. With one it lets the pod start only on that node's volume. */}}
{{- define "sequencer.keys" -}}
- name: keys
  command: [/bin/op-shared-sequencer, keys, prepare]
  args:
    - --state-dir=/data/
    - --dir=/pod/
    - --password-file=/secrets/password
    - --signers=/etc/op-shared-sequencer/signers.json
    - --chains={{ include "sequencer.chains" . }}
    {{- if eq .Values.role "operator" }}
    - "--host={{ required "host is missing: expected the name at which other operators reach this one" .Values.host }}"
    - --listen=consensus={{ .Values.ports.consensus }},geth-p2p={{ get .Values.ports "client-p2p" }}
    {{- else }}
    - --follower
    - --listen=geth-p2p={{ get .Values.ports "client-p2p" }}
    {{- end }}
    {{- if .Values.card }}
    - --node={{ include "sequencer.nodeID" . }}
    {{- if eq .Values.client.kind "op-geth" }}
    - --geth-settings=/etc/op-shared-sequencer/
    {{- end }}
    {{- end }}
  {{- include "sequencer.container" . | nindent 2 }}
{{- end }}
