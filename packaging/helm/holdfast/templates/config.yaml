{{- if not (regexMatch "^[a-z][-a-z0-9]*$" .Release.Name) }}{{ fail "the name of the release must begin with a letter, and have no dot" }}{{ end }}
{{- $members := list }}
{{- range until (int (include "holdfast.replicas" .)) }}
{{- $host := printf "%s-%d.%s" $.Release.Name . (include "holdfast.domain" $) }}
{{- $members = append $members (printf "%s-%d=%s:7401@%s:7400" $.Release.Name . $host $host) }}
{{- end }}
# The list is here and not in the pods, so that growing restarts none of them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
data:
  holdfast.conf: |
    cluster-token = {{ include "holdfast.token" . | quote }}
    initial-cluster = {{ join "," $members }}
    auto-join = true
    certs = /certs
    listen-http = [::]:7402
    listen-etcd = [::]:2379
