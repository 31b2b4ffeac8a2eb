{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "holdfast.members" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # A selector of pods means this namespace, so copies in another one stay out.
    - ports: [port: 7401]
      from:
        - podSelector:
            matchLabels: {{- include "holdfast.members" . | nindent 14 }}
    - ports: [port: 7402]
    - ports: [port: 7400, port: 2379]
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector:
            matchLabels: {{- include "holdfast.labels" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
