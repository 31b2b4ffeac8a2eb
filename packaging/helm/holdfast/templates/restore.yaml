{{- /*
The first member is restored as a cluster of one, and the others join it. No member's pod can restore, so a volume that
is lost later never goes back to the backup.
*/}}
{{- if (.Values.restore).file }}
{{- $first := printf "%s-0" .Release.Name }}
{{- $host := printf "%s.%s" $first (include "holdfast.domain" .) }}
{{- if dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) }}
{{- fail "a restore makes a new cluster, and this release has members. Uninstall it first, or restore in another namespace" }}{{ end }}
{{- range untilStep 1 7 1 }}
{{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $.Release.Name .) }}
{{- fail (printf "a restore needs new volumes, and the claim %s exists. Delete the old claims, or restore in another namespace" .metadata.name) }}{{ end }}
{{- end }}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s" $first)) }}
# The StatefulSet finds it by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $first }}
  labels: {{- include "holdfast.members" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec: {{- include "holdfast.volume" . | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each attempt has its own. Under `helm template` the revision is always 1.
  name: {{ trunc 42 .Release.Name }}-restore-{{ .Release.Revision }}-{{ include "holdfast.hash" . }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata: {{- include "holdfast.metadata" (list . "restore") | nindent 6 }}
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: restore
          {{- include "holdfast.container" . | nindent 10 }}
          command: [/usr/local/bin/holdfast, snapshot, restore]
          args:
            - {{ printf "/backups/%s" .Values.restore.file | quote }}
            {{- with .Values.restore.generation }}
            - --generation={{ int64 . }}
            {{- end }}
          env:
            - {name: HOLDFAST_NAME, value: {{ $first }}}
            - {name: HOLDFAST_CLUSTER_TOKEN, value: {{ include "holdfast.token" . | quote }}}
            - {name: HOLDFAST_INITIAL_CLUSTER, value: "{{ $first }}={{ $host }}:7401@{{ $host }}:7400"}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: backups, mountPath: /backups, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $first }}}
        - name: backups
          persistentVolumeClaim: {claimName: {{ .Values.restore.claim | default (.Values.backup).claim | required "restore.claim is required: the claim that has the file" }}}
{{- end }}
