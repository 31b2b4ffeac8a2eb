# docs/containers.md says how to install this chart.

# Required: a random word that no other cluster has. The certificates name it. Only a restore changes it.
clusterToken: ""
# 3, 5 or 7. Change it by Helm only: the members must find it in their list. Not set: as installed, or else 3.
replicas: null

image:
  # Required: where you have pushed the image, without its tag.
  repository: ""
  tag: ""  # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

storage:
  size: 10Gi
  className: ""  # the cluster's default

resources:
  requests: {cpu: 250m, memory: 512Mi}
# required: two members never share a node. preferred: they do if there is no other.
antiAffinity: preferred
# The same for zones, as evenly as they allow; or none.
zoneSpread: preferred
nodeSelector: {}
tolerations: []
clusterDomain: cluster.local
priorityClassName: ""
# For the pods of members, backups and restores.
podLabels: {}
podAnnotations: {}
# Their user and group. auto: the platform chooses, as OpenShift does.
runAsUser: 7400

networkPolicy:
  # Only the members of this release reach the peer port.
  enabled: false
  # Who else reaches the two client ports, as the `from` of an ingress rule; empty: everybody.
  clients: []

podMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  labels: {}

# More flags of holdfastd, such as {quota-bytes: 8GiB}. A change restarts one member after the other.
config: {}
# OnDelete: a change reaches a pod only when you delete it.
updateStrategy: RollingUpdate
# Lets the upgrade with this revision number pass the chart's checks. A refusal names the number.
forceRevision: 0

backup:
  # As in a crontab; empty: no backups. Each is a new file, and nothing deletes old ones.
  schedule: ""
  # The PersistentVolumeClaim that takes the files.
  claim: ""
  # A Secret with the ca.crt, tls.crt and tls.key of a client that may save snapshots.
  secret: ""
  resources: {}  # those of a member
  # A backup that has not ended by then fails, so that the next one can start.
  deadlineSeconds: 3600

restore:
  # A snapshot, by its path within the claim. While this is set no member runs, and a Job fills the first volume.
  file: ""
  claim: ""  # backup.claim
  # The number of the new generation; 0: the next one.
  generation: 0
