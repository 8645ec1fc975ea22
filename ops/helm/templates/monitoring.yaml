{{- $m := .Values.monitoring }}
{{- $labels := merge (include "sequencer.labels" . | fromYaml) $m.labels }}
{{- $instance := printf "%s/%s" .Release.Namespace .Release.Name }}
{{- if and $m.enabled .Values.card }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "sequencer.labels" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: 10s
      {{- if .Values.tlsSecret }}
      {{- if not $m.tlsConfig }}{{ fail "monitoring.tlsConfig is missing: with tlsSecret, expected at least the certificate's serverName" }}{{ end }}
      scheme: https
      tlsConfig: {{ toJson $m.tlsConfig }}
      {{- end }}
      {{- /* The alerts need this job, and an instance that outlives the pod's address. */}}
      relabelings:
        - {targetLabel: job, replacement: op-node}
        - {targetLabel: instance, replacement: {{ $instance }}}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson $labels }}
spec:
  groups:
    - name: pod
      rules:
        {{- /* Without a pod there is no target that could be down. */}}
        - alert: OpNodeDown
          expr: absent(up{job="op-node", instance="{{ $instance }}"})
          for: 1m
          labels: {severity: critical}
          annotations:
            summary: "{{ $instance }}: op-node has no pod"
            runbook_url: docs/runbook.md#opnodedown
{{- end }}
{{- if $m.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}-alerts
  labels: {{ toJson $labels }}
spec: {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if $m.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboard
  labels: {{ merge (dict "grafana_dashboard" "1") $labels | toJson }}
data:
  shared-sequencer.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}
