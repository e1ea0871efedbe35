# docs/kubernetes.md explains the procedures. values.schema.json rejects unknown keys.

# Name of the StatefulSet and the Service, and the beginning of all others. Empty: the name of the release.
name: ""

image:
  repository: tidegate
  # Empty: the version of the chart.
  tag: ""
  pullSecrets: []

# Pods of each shard. 3 to 9 fail over automatically, and an upgrade can change their number.
# 2 is a pair with manual failover and asynchronous replication, and stays one.
replicas: 3

pair:
  # The pod that the Service NAME-primary selects. Change it after a promotion.
  primary: 0

# With more than one, named databases are enabled, which cannot be undone.
shards: 1

mysql:
  # Serves MySQL clients on port 3306, and makes `concurrent` the default of sql.transactions.
  enabled: false

# Sections and keys of tidegate.toml (docs/configuration.md), such as `cluster: {ack: 2}`. A change restarts the pods.
config: {}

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

scaling:
  # Time for removing members. After it the upgrade fails, and no pod is stopped. Keep it below Helm's --timeout.
  timeoutSeconds: 120

# A node sizes its caches from the memory limit. A CPU limit causes replication lag.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

serviceAccountName: ""
podAnnotations: {}
nodeSelector: {}
tolerations: []
clusterDomain: cluster.local
