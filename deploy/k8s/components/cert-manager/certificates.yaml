# A CA for this cluster only.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: tidegate-self
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: tidegate-authority
spec:
  secretName: tidegate-authority
  isCA: true
  commonName: tidegate authority
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    size: 256
    # The default since cert-manager 1.18 is Always. Clients would not trust a CA that was renewed with a new key.
    rotationPolicy: Never
  issuerRef:
    name: tidegate-self
    kind: Issuer
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: tidegate
spec:
  ca:
    secretName: tidegate-authority
---
# One certificate for all pods, with both usages: each node is a TLS client and a TLS server.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: tidegate-peer
spec:
  secretName: tidegate-peer
  # The names contain `cluster.name`, which is `tidegate` unless tidegate.toml sets it.
  dnsNames:
    - tidegate.tidegate.internal
    - "*.tidegate.tidegate.internal"
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    name: tidegate
    kind: Issuer
---
# The host names that clients connect to. For clients in other namespaces, add tidegate.NAMESPACE.svc.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: tidegate-client
spec:
  secretName: tidegate-client
  dnsNames:
    - tidegate
    - tidegate-primary
    # Listed one by one: curl, Node and rustls accept no wildcard above a single label.
    - tidegate-0.tidegate-peers
    - tidegate-1.tidegate-peers
    - tidegate-2.tidegate-peers
    - "*.tidegate-peers"
  usages: [digital signature, server auth]
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    name: tidegate
    kind: Issuer
