{{- /* These are no volumeClaimTemplates: a second replica gets the same claims, so it is never scheduled. */}}
{{- $claims := dict "node" .Values.node.storage }}
{{- if .Values.card }}
{{- range .Values.chains }}
{{- $_ := set $claims (printf "%s-%d" $.Values.client.kind (int64 .id)) (merge dict (.storage | default dict) $.Values.client.storage) }}
{{- end }}
{{- end }}
{{- range $name, $storage := $claims }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  labels: {{- include "sequencer.labels" $ | nindent 4 }}
    {{- if eq $name "node" }}
    velero.io/exclude-from-backup: "true"
    {{- end }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOncePod]
  resources: {requests: {storage: {{ quote $storage.size }}}}
  {{- with $storage.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  {{- with $storage.dataSource }}
  dataSource: {{ toJson . }}
  {{- end }}
{{- end }}
