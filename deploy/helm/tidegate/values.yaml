# docs/kubernetes.md explains the procedures. values.schema.json rejects unknown keys.

# Name of the StatefulSet and the Service, and the beginning of all others. Empty: the name of the release.
name: ""
# A subchart can set this instead: `db` gives the name RELEASE-db. An installation must keep its name to find its volumes.
nameSuffix: ""

image:
  repository: tidegate
  # Empty: the version of the chart.
  tag: ""
  pullSecrets: []

# Pods of each shard. 3 to 9 fail over automatically, and an upgrade can change their number.
# 2 is a pair with manual failover and asynchronous replication, and stays one.
replicas: 3

# Lets empty pods begin a new cluster beside the backups of an earlier one. Set it back to false once they are ready.
newCluster: false

pair:
  # The pod that the Service NAME-primary selects. Change it after a promotion.
  primary: 0

# With more than one, named databases are enabled, which cannot be undone.
shards: 1

mysql:
  # Serves MySQL clients on port 3306.
  enabled: false

# Sections and keys of tidegate.toml (docs/configuration.md), such as `cluster: {lease: 3s}`. A change restarts the pods.
config: {}
# Omits the Job that checks the settings and the image before each upgrade.
skipConfigCheck: false

# The volume of each pod. Kubernetes does not let an upgrade change these.
storage:
  size: 10Gi
  # Empty: the default class.
  class: ""

security:
  # TLS between pods and for clients, and tokens.
  enabled: true
  # Who makes the Secrets NAME-peer and NAME-client: `helm`, `cert-manager`, or you (`existing`).
  certificates: helm
  # Further DNS names for the certificate that clients see.
  hosts: []
  # Generated into the Secret NAME-credentials, beside the token `admin`.
  tokens:
    app: {role: schema, databases: ["*"]}
  # You make the Secrets NAME-tokens (key `tokens`) and NAME-credentials (key `admin`) instead.
  existingTokens: false

backup:
  enabled: true
  # The destination without `s3.url`: one volume that all pods mount. It outlives the release.
  volume:
    # With the default retention, allow 60 times the size of a base backup of all databases.
    size: 10Gi
    class: ""
    # ReadWriteOnce works only if all pods run on one machine.
    accessMode: ReadWriteMany
    existingClaim: ""
  s3:
    # s3://bucket/prefix
    url: ""
    # Empty: AWS.
    endpoint: ""
    # A Secret whose key `credentials` has the format of ~/.aws/credentials. Empty: the identity of the service account.
    credentialsSecret: ""
  # A Secret whose key `key` encrypts the backups.
  keySecret: ""

monitoring:
  # A ServiceMonitor for each shard. Needs the Prometheus operator.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}

networkPolicy:
  # Admits only client pods of this namespace with the label `tidegate-client: "true"`.
  enabled: true
  # Up to 64 further rules each, written as in a NetworkPolicy.
  extraIngress: []
  extraEgress: []

scaling:
  # Time for removing members. After it the upgrade fails, and no pod is stopped. Keep it below Helm's --timeout.
  timeoutSeconds: 120

# A node sizes its caches from the memory limit. A CPU limit causes replication lag.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# Each replaces the whole default of nodes and Jobs, which meets the restricted Pod Security Standard as user 65532.
# Include `fsGroup` unless the platform assigns it, or the nodes cannot read their Secrets.
podSecurityContext: {}
securityContext: {}

# Up to 64 entries each for the nodes, written as in a pod. Settings belong in `config`, not in TIDEGATE_ variables.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Up to 64 labels for all resources and pods, and as many for the nodes' pods alone. No selector uses them.
commonLabels: {}
podLabels: {}

serviceAccountName: ""
podAnnotations: {}
nodeSelector: {}
tolerations: []
clusterDomain: cluster.local
