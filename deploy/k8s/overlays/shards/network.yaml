# Every node of a shard reaches the peer port of every other.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: tidegate-shards
spec:
  podSelector: &shards
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: [tidegate, tidegate-s2]
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector: *shards
      ports:
        - port: peer
  egress:
    - to:
        - podSelector: *shards
      ports:
        - port: peer
