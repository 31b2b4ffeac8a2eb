{{/* `helm upgrade --reuse-values` brings the defaults of the old chart, so a newer value may be missing. */}}

{{/* Helm stores numbers as floats, and would print 73519024 as 7.3519024e+07. */}}
{{- define "holdfast.text" -}}
{{- if and (kindIs "float64" .) (eq (floor .) .) }}
{{- if ge . 9007199254740992.0 }}{{ fail (printf "the number %v has lost digits: give it in quotes, or by --set-string" .) }}{{ end }}
{{- int64 . }}
{{- else if not (kindIs "invalid" .) }}{{ . }}{{ end }}
{{- end }}

{{/* The config file of the installed release. Empty without one, and under `helm template`. */}}
{{- define "holdfast.installed" -}}
{{ dig "data" "holdfast.conf" "" (lookup "v1" "ConfigMap" .Release.Namespace .Release.Name) }}
{{- end }}

{{- define "holdfast.replicas" -}}
{{ .Values.replicas | default (len (regexFindAll ":7401@" (include "holdfast.installed" .) -1)) | default 3 }}
{{- end }}

{{- define "holdfast.token" -}}
{{ include "holdfast.text" .Values.clusterToken | required "clusterToken is required: the word that `holdfast cert ca` was given" }}
{{- end }}

{{/* Changes with anything that a Job is made of. */}}
{{- define "holdfast.hash" -}}
{{ toJson (list .Release.Name .Chart.Version .Values) | sha256sum | trunc 6 }}
{{- end }}

{{- define "holdfast.labels" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "holdfast.members" -}}
{{ include "holdfast.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* What follows the name of a pod in its host name. */}}
{{- define "holdfast.domain" -}}
{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "holdfast.volume" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests: {storage: {{ include "holdfast.text" .Values.storage.size }}}
{{- end }}

{{/* A map whose values are all strings, as labels and annotations must be. */}}
{{- define "holdfast.texts" -}}
{{- $texts := dict }}
{{- range $key, $value := . }}{{ $_ := set $texts $key (include "holdfast.text" $value) }}{{ end }}
{{- toJson $texts }}
{{- end }}

{{/* Of a pod. Takes a list of the root and the component. The chart's own labels win. */}}
{{- define "holdfast.metadata" -}}
{{- $root := first . -}}
labels: {{ include "holdfast.texts" (merge (dict "app.kubernetes.io/component" (last .)) (include "holdfast.labels" $root | fromYaml) ($root.Values.podLabels | default dict)) }}
annotations: {{ include "holdfast.texts" $root.Values.podAnnotations }}
{{- end }}

{{- define "holdfast.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- $user := include "holdfast.text" (.Values.runAsUser | default 7400) }}
  {{- if ne $user "auto" }}
  runAsUser: {{ $user }}
  runAsGroup: {{ $user }}
  fsGroup: {{ $user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "holdfast.container" -}}
image: {{ required "image.repository is required: push the image of scripts/package to your registry" .Values.image.repository }}:{{ include "holdfast.text" .Values.image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}
