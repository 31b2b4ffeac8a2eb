{{- with .Values.backup }}{{ if and .schedule (not ($.Values.restore).file) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $.Release.Name }}-backup
  labels: {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  schedule: {{ quote .schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: {{ int64 (.deadlineSeconds | default 3600) }}
      template:
        metadata: {{- include "holdfast.metadata" (list $ "backup") | nindent 10 }}
        spec:
          {{- include "holdfast.pod" $ | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "holdfast.container" $ | nindent 14 }}
              command: [/usr/local/bin/holdfast, snapshot, save, /backups/$(POD).snapshot]
              env:
                - name: POD
                  valueFrom: {fieldRef: {fieldPath: metadata.name}}
                - {name: HOLDFAST_CERTS, value: /certs}
                - name: HOLDFAST_ENDPOINTS
                  value: {{ range until (int (include "holdfast.replicas" $)) }}{{ if . }},{{ end }}{{ $.Release.Name }}-{{ . }}.{{ include "holdfast.domain" $ }}:7400{{ end }}
              resources: {{ toJson (.resources | default $.Values.resources) }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: certs, mountPath: /certs, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ required "backup.claim is required for backups" .claim }}}
            - name: certs
              projected:
                defaultMode: 0440
                sources: [secret: {name: {{ required "backup.secret is required for backups" .secret }}}]
{{- end }}{{ end }}
