# Two shards of three pods (docs/shards.md). The first is the overlay `trio` unchanged, so a running trio grows in place.
# For another shard, copy the directory s2, replace `s2` in its files, and list it here and in network.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../trio
  - s2
  - network.yaml
