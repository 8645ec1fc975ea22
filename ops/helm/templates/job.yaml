{{- define "sequencer.job" -}}
restartPolicy: Never
{{ include "sequencer.pod" . }}
{{- if .Values.card }}
initContainers: {{- include "sequencer.keys" . | nindent 2 }}
containers:
  - name: task
    command: [/bin/op-shared-sequencer]
    args: {{ toJson .Values.task }}
    {{- include "sequencer.container" . | nindent 4 }}
{{- else }}
containers: {{- include "sequencer.keys" . | nindent 2 }}
{{- end }}
{{- end }}

{{- if and (not .Values.card) (or .Values.operators .Values.task) }}
{{- fail "card is missing, which would stop the node: expected --set-file card=card.json. A new release gets neither operators nor a task" }}
{{- end }}
{{- if or .Values.task (not .Values.card) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job cannot be changed, or run again. */}}
  name: {{ .Release.Name }}-{{ print .Release.Revision (toJson .Values) | sha256sum | trunc 8 }}
  labels: {{- include "sequencer.labels" . | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "sequencer.labels" . | nindent 8 }}
        op-shared-sequencer/job: {{ .Release.Name | quote }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec: {{- include "sequencer.job" . | nindent 6 }}
{{- end }}
