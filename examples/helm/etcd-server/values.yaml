# docs/operate/kubernetes.md explains these values, and values.schema.json validates them.

# The name of the StatefulSet, and the prefix of all other objects. Empty: the name of the release.
fullnameOverride: ''

# The number of members. It must be odd.
replicas: 3

# Run a hook before `helm upgrade` and `helm rollback`. It checks that the change is safe, and removes surplus members.
# While this is true, `kubectl scale` cannot add members.
removeMembersOnScaleDown: true

# With `new`, the members bootstrap an empty cluster if none of them has data. With `existing`, they never do.
initialClusterState: new

# More URLs at which a member without data looks for the cluster. The peer URLs of all members are always included.
extraJoinUrls: []

image:
  repository: etcd-server
  # Empty: the appVersion of the chart.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Kubernetes does not allow changes to these settings after the installation.
persistence:
  size: 8Gi
  # Empty: the default storage class.
  storageClass: ''

# Set no CPU limit, or at least 500m: a new member needs extra CPU time until it has warmed up.
resources:
  requests: { cpu: 200m, memory: 512Mi }
  limits: { memory: 1Gi }

# The resources of the upgrade hook and of `helm test`.
# Empty: requests of 50m and 128Mi, a memory limit of 256Mi, and a CPU limit of 500m if the members have one.
hookResources: {}

autoCompaction:
  # periodic or revision.
  mode: periodic
  # A duration, or a number of revisions. '0' disables automatic compaction.
  retention: 1h

tls:
  # Use TLS on the client port and mTLS on the peer port. This cannot be changed after the installation.
  enabled: false
  # A Secret with ca.crt, tls.crt and tls.key. With cert-manager it is created, and its default name is NAME-tls.
  secretName: ''
  # An existing Secret for the peer port. Empty: the same Secret as for the client port.
  peerSecretName: ''
  # Require clients to present a certificate that is signed by ca.crt.
  clientCertAuth: true
  certManager:
    enabled: false
    # An issuer that fills ca.crt, as { name, kind, group }. Empty: the chart creates a CA and the Issuer NAME-ca.
    issuerRef: {}
    duration: 2160h
    renewBefore: 720h
    # More names for the certificate, such as that of a load balancer.
    extraDnsNames: []

# Only used for names in the certificate.
clusterDomain: cluster.local

auth:
  # A Secret with the password of the user root. Setting it enables authentication, and disables the v2 API.
  # It needs tls.enabled or networkPolicy.enabled, which protect the peer port.
  secretName: ''
  passwordKey: password
  # Issue signed tokens, which stay valid when a member restarts, instead of etcd's simple tokens.
  jwt:
    enabled: true
    # A Secret with 32 or more random bytes under `key`. Empty: the chart generates one.
    # Set it if you deploy the output of `helm template`, as Argo CD does, because each run generates another key.
    secretName: ''
    ttl: 10m

# Each member saves snapshots and archives its WAL, in a directory with the name of its pod.
backup:
  enabled: false
  interval: 24h
  # The number of snapshots to keep.
  retention: 7
  # The maximum lag of the WAL archive. 0s disables the archive.
  logInterval: 1m
  # none or gzip. Empty: none.
  compression: ''
  # The age public keys (age1...) to encrypt backups for. Empty: no encryption.
  encryptionRecipients: []
  # Used unless s3.bucket is set.
  volume:
    # A ReadWriteMany claim for all members. Empty: each member gets a claim, backup-NAME-N.
    existingClaim: ''
    size: 8Gi
    storageClass: ''
  s3:
    bucket: ''
    prefix: ''
    region: ''
    # The URL of a server other than AWS.
    endpoint: ''
    # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Empty: use the identity of serviceAccountName.
    secretName: ''

# Makes `helm install` start the cluster from a backup. Set either existingClaim or s3.bucket.
restore:
  existingClaim: ''
  s3:
    bucket: ''
    prefix: ''
    region: ''
    endpoint: ''
    secretName: ''
  # A backup directory, such as etcd-0, or a snapshot file. It is relative to the volume or to s3.prefix.
  path: ''
  # For encrypted backups: a Secret with the age identity file under `identity`.
  identitySecretName: ''
  # The point to restore. Empty and 0: the newest state.
  toTime: ''
  toRevision: 0
  # Added to the revision, so that clients never see it go backwards. 0 keeps the revision and the history.
  # null: 100,000 per second since 2026, so that a repeated restore gets a higher revision.
  bumpRevision: null

service:
  type: ClusterIP
  annotations: {}

podDisruptionBudget:
  enabled: true

antiAffinity:
  # preferred, required or none.
  type: preferred
  topologyKey: kubernetes.io/hostname

networkPolicy:
  enabled: false
  # Who may connect to the client port and to the metrics port, as in `from` of a NetworkPolicy. Empty: nobody.
  clients: [{ podSelector: {} }]
  metrics: [{ namespaceSelector: {} }]

monitoring:
  # The first two need the Prometheus operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  alerts:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels: { grafana_dashboard: '1' }

# Flags for etcd, such as --quota-backend-bytes=4294967296.
extraArgs: []
# Environment variables of the members, as in a container's `env`.
extraEnv: []

podLabels: {}
podAnnotations: {}
# Set an id to null on platforms that assign their own, such as OpenShift.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
serviceAccountName: ''
priorityClassName: ''
nodeSelector: {}
nodeAffinity: {}
tolerations: []
topologySpreadConstraints: []
