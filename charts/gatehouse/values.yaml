# See docs/administration/helm.md. Required: host, image.repository and storage.bucket.

# The public host name. It also names the audit log, so choose it before you create the keys.
host: ""

image:
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  # Takes precedence over the tag, for example sha256:….
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The S3-compatible bucket for evidence, packs and the published audit log.
storage:
  bucket: ""
  # Empty for AWS.
  endpoint: ""
  region: ""
  prefix: ""

ingress:
  enabled: true
  className: ""
  # The Secret with the certificate. If empty, the controller's default certificate is used.
  tlsSecret: ""
  # Allow at least 60 seconds for a response, as ingress-nginx does by default. Pipelines wait in long polls.
  annotations: {}

service:
  type: ClusterIP
  port: 80
  annotations: {}

# Any setting in docs/reference/settings.md that is not a secret. Overrides what the chart derives.
settings: {}

# Settings that are read from existing Secrets. Only the listed components get each one (default:
# web, worker and background). Set an entry to null to remove it.
secrets:
  SECRET_KEY:
    secret: gatehouse-keys
    key: secret_key
    components: [web, worker, background, migrate, backup, restore]
  PRIVACY_KEY:
    secret: gatehouse-keys
    key: privacy_key
    components: [web, worker, background, migrate, backup, restore]
  SIGNER_KEY_FILE:
    secret: gatehouse-keys
    key: signer_key
    components: [signer, restore]
  PACK_KEY_FILE:
    secret: gatehouse-keys
    key: pack_key
    components: [worker, restore]
  METRICS_TOKEN:
    secret: gatehouse-keys
    key: metrics_token
    components: [web]
  DATABASE_URL:
    secret: gatehouse-connections
    key: database_url
    components: [web, worker, background, migrate, backup, restore]
  DATABASE_OWNER_URL:
    secret: gatehouse-connections
    key: database_owner_url
    components: [migrate, backup, restore]
  DATABASE_SEQUENCER_URL:
    secret: gatehouse-connections
    key: database_sequencer_url
    components: [sequencer]
  DATABASE_SIGNER_URL:
    secret: gatehouse-connections
    key: database_signer_url
    components: [signer, background]
  REDIS_URL:
    secret: gatehouse-connections
    key: redis_url
    components: [web, worker, background, migrate, backup, restore]
  STORAGE_S3_ACCESS_KEY_ID:
    secret: gatehouse-connections
    key: s3_access_key_id
    components: [web, worker, background, sequencer, signer, backup, restore]
  STORAGE_S3_SECRET_ACCESS_KEY:
    secret: gatehouse-connections
    key: s3_secret_access_key
    components: [web, worker, background, sequencer, signer, backup, restore]

# Settings that name a file or a directory. Each is mounted from a secret, a configMap or a claim.
# With a key, the setting names that file; otherwise it names the directory. For example:
#   KUBERNETES_CREDENTIALS_DIR: {secret: gatehouse-clusters}
#   EXTRA_CA_FILE: {configMap: corporate-ca, key: ca.crt}
mounts: {}

serviceAccount:
  # Set to false to use an existing account.
  create: true
  name: ""
  annotations: {}
  # Mounts the account's API token in the workers and background, to deploy to this cluster.
  mountToken: false

# Defaults for all pods. A component can override each key.
pods:
  annotations: {}
  labels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  # The user and group of the image. On OpenShift, set these three to null.
  securityContext:
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
  # The size limit of /tmp, which buffers uploads, and packs while they are built.
  scratchSize: 4Gi
  # A container is restarted when its work loop has made no progress for this long.
  hangSeconds: 120
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}

web:
  replicas: 2
  processes: 2
  threads: 8
  resources:
    requests: {cpu: 500m, memory: 384Mi}
    limits: {memory: 1Gi}
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 6
    targetCPUUtilization: 70

# One Deployment per entry. Each accepts `autoscaling`, like web. Every queue needs a worker.
workers:
  default:
    queues: [default]
    replicas: 1
    concurrency: 2
    resources:
      requests: {cpu: 250m, memory: 384Mi}
      limits: {memory: 2Gi}
  deployments:
    queues: [carry_out]
    replicas: 1
    concurrency: 2

# The scheduler, watcher, notifier, streamer and courier. A second replica is a standby.
background:
  replicas: 1

sequencer:
  replicas: 1
  resources:
    requests: {cpu: 50m, memory: 96Mi}
    limits: {memory: 256Mi}

# Always one replica. Its volume records what it has signed, and is kept after `helm uninstall`.
signer:
  # Trusts the published checkpoint if the volume was lost. Set it for one start only.
  adopt: false
  # Its own account, so that only its cloud role can write the published log. Set `create`, or the
  # `name` of an existing account. By default, it shares the account of the other pods.
  serviceAccount:
    create: false
    name: ""
    annotations: {}
  volume:
    existingClaim: ""
    storageClass: ""
    size: 1Gi
  resources:
    requests: {cpu: 50m, memory: 96Mi}
    limits: {memory: 512Mi}

# Runs before each install and upgrade.
migrate:
  enabled: true

backup:
  enabled: false
  schedule: "0 3 * * *"
  # The number of backups to keep.
  keep: 7
  # The PersistentVolumeClaim that holds the backups. Required for backups and restores.
  existingClaim: ""

# While `file` is set, the chart runs only the restore Job.
restore:
  # The name of a backup on the backup volume.
  file: ""
  # Options of `manage.py restore`, for example [--replace].
  args: []

# Applies to each component that can have several replicas.
disruptionBudget:
  enabled: true
  maxUnavailable: 1

# Only web accepts connections. All pods can reach DNS.
networkPolicy:
  enabled: true
  # NetworkPolicy peers that may connect to web. Empty allows all.
  webFrom: []
  # Egress rules to PostgreSQL, Redis and S3, for all pods. The rule {} allows everything.
  dataEgress: [{}]
  # Egress rules to clusters, identity providers and other systems, for web, workers and background.
  integrationEgress: [{}]
