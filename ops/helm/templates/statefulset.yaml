{{- if .Values.card }}
{{- $scheme := empty .Values.tlsSecret | ternary "HTTP" "HTTPS" }}
{{- $enodes := (include "sequencer.neighbours" . | fromJson).enodes }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "sequencer.labels" . | nindent 4 }}
spec:
  replicas: {{ empty .Values.task | ternary 1 0 }}
  serviceName: {{ .Release.Name }}-internal
  {{- /* OrderedReady would not replace a pod that is not ready. */}}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "sequencer.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "sequencer.selector" . | nindent 8 }}
        {{- include "sequencer.group" . | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: op-node
        {{- /* The files that are read only at the start. op-node reloads its peers. */}}
        checksum/settings: {{ list .Values.operators .Values.signers (and (eq .Values.role "operator") $enodes) (include "sequencer.daServers" .) | toJson | sha256sum | quote }}
        {{- range $name, $value := .Values.podAnnotations }}
        {{ $name }}: {{ quote $value }}
        {{- end }}
    spec:
      {{- /* The clients write their newest states, one after the other. */}}
      terminationGracePeriodSeconds: {{ len .Values.chains | mul 180 | add 60 }}
      {{- include "sequencer.pod" . | nindent 6 }}
        {{- range .Values.chains }}
        - {name: client-{{ int64 .id }}, persistentVolumeClaim: {claimName: {{ $.Release.Name }}-{{ $.Values.client.kind }}-{{ int64 .id }}}}
        {{- end }}
      initContainers:
        {{- include "sequencer.keys" . | nindent 8 }}
        {{- include "sequencer.clients" . | trim | nindent 8 }}
      containers:
        - name: op-node
          {{- include "sequencer.container" . | nindent 10 }}
            {{- range $name, $value := include "sequencer.settings" . | fromJson }}
            - {name: {{ quote $name }}, value: {{ quote $value }}}
            {{- end }}
          ports:
            {{- range include "sequencer.ports" . | fromYamlArray }}
            {{- if ne .key "client-p2p" }}
            - {name: {{ .name }}, containerPort: {{ .port }}}
            {{- end }}
            {{- end }}
          {{- /* Six hours: op-node first refills its clients, and a restart would begin that again. */}}
          startupProbe:
            httpGet: {path: /healthz, port: {{ .Values.ports.rpc }}, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 4320
          livenessProbe:
            httpGet: {path: /healthz, port: {{ .Values.ports.rpc }}, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: {{ .Values.ports.rpc }}, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
{{- if .Values.disruptionBudget.create }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Values.disruptionBudget.group | default .Release.Name }}
  labels: {{- include "sequencer.labels" . | nindent 4 }}
spec:
  minAvailable: {{ .Values.disruptionBudget.minAvailable }}
  selector:
    matchLabels: {{- include "sequencer.group" . | nindent 6 }}
{{- end }}
{{- end }}
