{{- include "holdfast.checks" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ include "holdfast.member" . | sha256sum | quote }}
spec:
  replicas: {{ if (.Values.restore).file }}0{{ else }}{{ include "holdfast.replicas" . }}{{ end }}
  serviceName: {{ .Release.Name }}-members
  # The first election needs every member.
  podManagementPolicy: Parallel
  # With a type and no partition, a pod that the rollout has not reached restarts with its old settings.
  updateStrategy: {type: {{ .Values.updateStrategy | default "RollingUpdate" }}}
  selector:
    matchLabels: {{- include "holdfast.members" . | nindent 6 }}
  template: {{- include "holdfast.member" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "holdfast.volume" . | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "holdfast.members" . | nindent 6 }}
