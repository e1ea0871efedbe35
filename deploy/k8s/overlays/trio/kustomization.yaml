# Three nodes with automatic failover: `kubectl apply -k deploy/k8s/overlays/trio`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
# Your registry: `newName: registry.example/tidegate`.
images:
  - name: tidegate
    newTag: 0.5.0
replicas:
  - name: tidegate
    count: 3
# A change to the file renames the ConfigMap, which starts a rolling restart.
configMapGenerator:
  - name: tidegate
    files: [tidegate.toml]
