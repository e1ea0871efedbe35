# TLS between pods and for clients, and token authentication. Needs the Secrets `tidegate-peer`,
# `tidegate-client` and `tidegate-tokens`; docs/kubernetes.md shows how to create them.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
    target: {kind: StatefulSet, name: "tidegate(-.*)?"}
