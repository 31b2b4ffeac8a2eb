{{- if (.Values.podMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  # The alert rules know a job by this word.
  name: {{ .Release.Name }}-holdfast
  labels: {{ include "holdfast.texts" (merge (include "holdfast.labels" . | fromYaml) (.Values.podMonitor.labels | default dict)) }}
spec:
  selector:
    matchLabels: {{- include "holdfast.members" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      scheme: https
      tlsConfig:
        # Each certificate of `holdfast cert member` has this name.
        serverName: localhost
        ca:
          secret: {name: {{ .Release.Name }}-0, key: ca.crt}
{{- end }}
