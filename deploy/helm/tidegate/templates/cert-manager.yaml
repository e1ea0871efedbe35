{{- if and .Values.security.enabled (eq .Values.security.certificates "cert-manager") }}
{{- $name := include "tidegate.name" . }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self
  labels: {{ include "tidegate.labels" (list $) }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-authority
  labels: {{ include "tidegate.labels" (list $) }}
spec:
  secretName: {{ $name }}-authority
  isCA: true
  commonName: {{ $name }} authority
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
  labels: {{ include "tidegate.labels" (list $) }}
spec:
  ca: {secretName: {{ $name }}-authority}
{{- range $use, $hosts := dict "peer" (include "tidegate.peerHosts" .) "client" (include "tidegate.hosts" .) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ $use }}
  labels: {{ include "tidegate.labels" (list $) }}
spec:
  secretName: {{ $name }}-{{ $use }}
  dnsNames:
    {{- trim $hosts | nindent 4 }}
  usages: [digital signature, server auth{{ if eq $use "peer" }}, client auth{{ end }}]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: {{ $name }}, kind: Issuer}
{{- end }}
{{- end }}
