{{- if and .Values.security.enabled (not .Values.security.existingTokens) }}
{{- $name := include "tidegate.name" . }}
{{- $former := lookup "v1" "Secret" .Release.Namespace (print $name "-credentials") }}
{{- $file := "" }}
# For clients. An upgrade keeps each token.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-credentials
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" $name)) }}
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- range $user, $rights := merge (dict "admin" (dict "role" "admin")) .Values.security.tokens }}
  {{- $token := dig "data" $user "" $former | b64dec | default (print "tgt_" (randAlphaNum 43)) }}
  {{- $scope := "" }}
  {{- with $rights.databases }}{{ $scope = print " db=" (join "," .) }}{{ end }}
  {{- $file = printf "%s%s %s %s%s\n" $file $user $rights.role (sha256sum $token) $scope }}
  {{ quote $user }}: {{ b64enc $token }}
  {{- end }}
---
# For nodes: only the hashes.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-tokens
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" $name)) }}
data:
  tokens: {{ b64enc $file }}
{{- end }}
