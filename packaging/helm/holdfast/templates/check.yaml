{{- /*
A rollout halts at the first pod that fails, but a pod that is made anew meanwhile may get the same wrong setting or
image. So they are tried before anything changes. This needs no member, volume or Secret.
*/}}
apiVersion: batch/v1
kind: Job
metadata:
  # For `kubectl apply` it is an ordinary Job, which cannot be changed.
  name: {{ trunc 50 .Release.Name }}-check-{{ include "holdfast.hash" . }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # A pod whose image cannot be pulled would wait for ever.
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template:
    # The sidecar of a service mesh would keep the Job from completing.
    {{- $alone := dict "labels" (dict "sidecar.istio.io/inject" "false") "annotations" (dict "linkerd.io/inject" "disabled") }}
    metadata: {{ toJson (merge $alone (include "holdfast.metadata" (list . "check") | fromYaml)) }}
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: check
          {{- include "holdfast.container" . | nindent 10 }}
          args:
            - --print-config
            - --name=check
            - --initial-cluster=check=127.0.0.1:7401@127.0.0.1:7400
            # It opens no port. Some flags are refused only beside one that is not on loopback.
            - --listen-client=[::]:7400
            - --listen-etcd=[::]:2379
            - {{ printf "--cluster-token=%s" (include "holdfast.token" .) | quote }}
            {{- /* Two settings need certificates. The members' would not do: after a restore, only a volume vouches for them. */}}
            {{- $flags := regexReplaceAll `(?i)(--advertise-etcd=)https://` (include "holdfast.flags" .) "${1}http://" }}
            {{- regexReplaceAll `(?i)"--insecure=(false|no|off|0)"` $flags `"--insecure=true"` | indent 12 }}
          env:
            - {name: HOLDFAST_INSECURE, value: "true"}
          # Those of a member may not fit beside the members.
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: 250m, memory: 128Mi}
