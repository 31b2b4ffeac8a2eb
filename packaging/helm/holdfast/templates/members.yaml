apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-members
  # The first election needs every member.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "holdfast.members" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "holdfast.members" . | nindent 8 }}
      annotations:
        checksum/config: {{ toJson .Values.config | sha256sum }}
    spec:
      {{- include "holdfast.pod" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "holdfast.members" . | fromYaml)) }}
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $apart }}]
          {{- else if eq .Values.antiAffinity "preferred" }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $apart }}}]
          {{- else }}{{ fail "antiAffinity must be required or preferred" }}{{ end }}
      containers:
        - name: holdfast
          {{- include "holdfast.container" . | nindent 10 }}
          args: [--config-file, /etc/holdfast/holdfast.conf]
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
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "holdfast.members" . | nindent 6 }}
