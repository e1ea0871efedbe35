{{- /* An upgrade keeps the CA. It issues a certificate again only if its Secret is missing or its names change. */}}
{{- if and .Values.security.enabled (eq .Values.security.certificates "helm") }}
{{- $name := include "tidegate.name" . }}
{{- $days := 3650 }}
{{- $ca := "" }}
{{- with lookup "v1" "Secret" .Release.Namespace (print $name "-authority") }}
  {{- $ca = buildCustomCert (get .data "tls.crt") (get .data "tls.key") }}
{{- else }}
  {{- if lookup "v1" "Secret" .Release.Namespace (print $name "-peer") }}
    {{- fail (printf "the Secret %s-authority is missing, and a new CA would disconnect nodes and clients: put it back, or delete the Secret %s-peer too" $name $name) }}
  {{- end }}
  {{- $ca = genCA (print $name " authority") $days }}
{{- end }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-authority
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" $name)) }}
  annotations: {helm.sh/resource-policy: keep}
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- range $use, $hosts := dict "peer" (include "tidegate.peerHosts" .) "client" (include "tidegate.hosts" .) }}
{{- $secret := printf "%s-%s" $name $use }}
{{- $former := lookup "v1" "Secret" $.Release.Namespace $secret }}
{{- $inputs := sha256sum (print $ca.Cert $hosts) }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $secret }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" $name)) }}
  annotations: {helm.sh/resource-policy: keep, checksum/inputs: {{ quote $inputs }}}
{{- if eq $inputs (dig "metadata" "annotations" "checksum/inputs" "" $former) }}
data: {{ toJson $former.data }}
{{- else }}
{{- $issued := genSignedCert $secret nil (fromYamlArray $hosts) $days $ca }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $issued.Cert }}
  tls.key: {{ b64enc $issued.Key }}
{{- end }}
{{- end }}
{{- end }}
