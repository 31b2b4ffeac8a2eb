{{- if not (has (int .Values.replicas) (list 3 5 7)) }}{{ fail "replicas must be 3, 5 or 7" }}{{ end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" .Release.Name) }}{{ fail "the name of the release must begin with a letter, and have no dot" }}{{ end }}
{{- $members := list }}
{{- range until (int .Values.replicas) }}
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
    cluster-token = {{ required "clusterToken is required: the word that `holdfast cert ca` was given" .Values.clusterToken | quote }}
    initial-cluster = {{ join "," $members }}
    auto-join = true
    join = {{ .Values.founded }}
    certs = /certs
    listen-http = [::]:7402
    listen-etcd = [::]:2379
    {{- range $key, $value := .Values.config }}
    {{- if has $key (list "name" "data-dir" "cluster-token" "initial-cluster" "auto-join" "join" "certs" "listen-client" "listen-peer" "listen-http" "listen-etcd") }}
    {{- fail (printf "config.%s: the chart sets that itself" $key) }}{{ end }}
    {{- /* YAML's numbers are floats here, which would be printed as 3.6e+06. */}}
    {{ $key }} = {{ kindIs "float64" $value | ternary (int64 $value) $value }}
    {{- end }}
