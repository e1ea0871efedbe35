# A primary and a replica with manual failover: `kubectl apply -k deploy/k8s/overlays/pair`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
  - primary.yaml
# A pair has no quorum, so an unready pod may always be evicted: it must not block the repair of its machine.
patches:
  - patch: |
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata:
        name: tidegate
      spec:
        unhealthyPodEvictionPolicy: AlwaysAllow
# Your registry: `newName: registry.example/tidegate`.
images:
  - name: tidegate
    newTag: 0.5.0
replicas:
  - name: tidegate
    count: 2
# A change to the file renames the ConfigMap, which starts a rolling restart.
configMapGenerator:
  - name: tidegate
    files: [tidegate.toml]
