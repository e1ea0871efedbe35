# The pair with TLS and tokens, for a cluster with cert-manager. Without cert-manager, remove that component and
# create the Secrets as in docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../pair
components:
  - ../../components/secured
  - ../../components/cert-manager
