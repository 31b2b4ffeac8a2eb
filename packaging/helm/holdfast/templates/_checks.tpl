{{/* Refuses an upgrade that would harm the running members. Under `helm template`, `lookup` finds none. */}}
{{- define "holdfast.checks" -}}
{{- $replicas := int (include "holdfast.replicas" .) }}
{{- if and .Values.replicaCount (ne (int .Values.replicaCount) $replicas) }}{{ fail "this chart has no replicaCount: set replicas" }}{{ end }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $rolls := and (ne (toString .Values.updateStrategy) "OnDelete") (or
      (ne (dig "metadata" "annotations" "checksum/pod" "" $set) (include "holdfast.member" . | sha256sum))
      (eq (dig "spec" "updateStrategy" "type" "" $set) "OnDelete")) }}
{{- $token := regexFind "(?m)^cluster-token = .*$" (include "holdfast.installed" .) | trimPrefix "cluster-token = " }}
{{- $down := list }}
{{- $why := "" }}
{{- range $ordinal := until (int (dig "spec" "replicas" 0 $set)) }}
  {{- $name := printf "%s-%d" $.Release.Name $ordinal }}
  {{- $pod := lookup "v1" "Pod" $.Release.Namespace $name }}
  {{- $votes := false }}
  {{- range dig "status" "conditions" list $pod }}
    {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $votes = true }}{{ end }}
  {{- end }}
  {{- if not $votes }}
    {{- $down = append $down $name }}
  {{- else if and $token (ne $token (include "holdfast.token" $ | quote)) }}
    {{- $why = printf "the members have the clusterToken %s, and would not start with another. Only a restore changes it" $token }}
  {{- else if ge $ordinal $replicas }}
    {{- $why = printf "%s still votes, and replicas=%d would stop it. Run `holdfast member remove %s` first" $name $replicas $name }}
  {{- /* A rollout goes downwards. It waits for each pod that it has reached, and looks at no lower one. */}}
  {{- else if and $rolls $down }}
    {{- $why = printf "this upgrade would restart %s while %s is not ready, and may lose the quorum. Repair that first; `holdfast status` says how" $name (join " or " $down) }}
  {{- end }}
{{- end }}
{{- if and $set (not (dig "spec" "replicas" 0 $set)) (not (.Values.restore).file) }}
  {{- $last := dict }}
  {{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
    {{- $labels := dig "spec" "template" "metadata" "labels" dict . }}
    {{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (eq (get $labels "app.kubernetes.io/component") "restore")
          (ge .metadata.creationTimestamp (dig "metadata" "creationTimestamp" "" $last)) }}{{ $last = . }}{{ end }}
  {{- end }}
  {{- with $last }}
    {{- if not (dig "status" "succeeded" 0 .) }}{{ $why = printf "the restore has not succeeded: see `kubectl logs job/%s`" .metadata.name }}{{ end }}
  {{- end }}
{{- end }}
{{- if and $why (ne (int .Values.forceRevision) .Release.Revision) }}
{{- fail (printf "%s. Nothing was changed. To go on anyway, add --set forceRevision=%d" $why .Release.Revision) }}
{{- end }}
{{- end }}
