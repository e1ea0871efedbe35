# The shards with TLS and tokens. All use the Secrets of `trio-secured`, whose peer certificate fits any node id.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../shards
components:
  - ../../components/secured
  - ../../components/cert-manager
patches:
  # One line for the Service of each further shard.
  - target: {kind: Certificate, name: tidegate-client}
    patch: |
      - {op: add, path: /spec/dnsNames/-, value: tidegate-s2}
