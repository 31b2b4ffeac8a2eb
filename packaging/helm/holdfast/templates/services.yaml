# The names of the members. None is ready before the first election, which needs these names.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "holdfast.members" . | nindent 4 }}
  ports:
    - {name: peer, port: 7401}
    - {name: http, port: 7402}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "holdfast.labels" . | nindent 4 }}
spec:
  selector: {{- include "holdfast.members" . | nindent 4 }}
  ports:
    - {name: client, port: 7400}
    - {name: etcd, port: 2379}
