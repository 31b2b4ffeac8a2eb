{{/* The flags of `config`, as items of a list. */}}
{{- define "holdfast.flags" -}}
{{- range $key, $value := .Values.config }}
{{- $flag := lower $key | replace "_" "-" | trimPrefix "--" | trimPrefix "holdfast-" }}
{{- if has $flag (list "name" "data-dir" "config-file" "cluster-token" "initial-cluster" "auto-join" "join" "certs" "listen-client" "listen-peer" "listen-http" "listen-etcd") }}
{{- fail (printf "config.%s: the chart sets that itself" $key) }}{{ end }}
{{- with include "holdfast.text" $value | trimAll "\"' " }}
- {{ printf "--%s=%s" $flag . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* The pod of a member. Any change of it restarts all members in turn. */}}
{{- define "holdfast.member" -}}
metadata: {{- include "holdfast.metadata" (list . "member") | nindent 2 }}
spec:
  {{- include "holdfast.pod" . | nindent 2 }}
  affinity:
    podAntiAffinity:
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "holdfast.members" . | fromYaml)) }}
      {{- if eq .Values.antiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $apart }}]
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $apart }}}]
      {{- end }}
  {{- if ne (toString .Values.zoneSpread) "none" }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: {{ eq (toString .Values.zoneSpread) "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
      labelSelector: {{ toJson $apart.labelSelector }}
  {{- end }}
  containers:
    - name: holdfast
      {{- include "holdfast.container" . | nindent 6 }}
      {{- /* In the ConfigMap, a wrong setting would also reach the pods that still work. */}}
      args:
        - --config-file=/etc/holdfast/holdfast.conf
        {{- with include "holdfast.flags" . | trim }}{{ nindent 8 . }}{{ end }}
      env:
        - name: HOLDFAST_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
      ports:
        - {name: client, containerPort: 7400}
        - {name: peer, containerPort: 7401}
        - {name: http, containerPort: 7402}
        - {name: etcd, containerPort: 2379}
      resources: {{ toJson .Values.resources }}
      # A start may convert or repair the data directory.
      startupProbe:
        httpGet: {scheme: HTTPS, port: http, path: /livez}
        periodSeconds: 2
        failureThreshold: 900
      livenessProbe:
        httpGet: {scheme: HTTPS, port: http, path: /livez}
        timeoutSeconds: 5
        failureThreshold: 6
      # A learner is not ready, so that no voter is stopped while it catches up.
      readinessProbe:
        httpGet: {scheme: HTTPS, port: http, path: "/readyz?for=vote"}
        periodSeconds: 2
        timeoutSeconds: 2
      volumeMounts:
        - {name: data, mountPath: /var/lib/holdfast}
        - {name: config, mountPath: /etc/holdfast, readOnly: true}
        - {name: certs, mountPath: /certs, readOnly: true}
  volumes:
    - name: config
      configMap: {name: {{ .Release.Name }}}
    # All pods have one template, so it names the Secret of each member that there may be.
    - name: certs
      projected:
        defaultMode: 0440
        sources:
          {{- range until 7 }}
          {{- $name := printf "%s-%d" $.Release.Name . }}
          - secret:
              name: {{ $name }}
              optional: true
              items:
                {{- range list "ca.crt" "tls.crt" "tls.key" }}
                - {key: {{ . }}, path: {{ $name }}/{{ . }}}
                {{- end }}
          {{- end }}
{{- end }}
