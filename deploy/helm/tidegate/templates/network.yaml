{{- if .Values.networkPolicy.enabled }}
{{- $names := list }}
{{- range include "tidegate.shards" . | fromYamlArray }}
{{- $names = append $names .name }}
{{- $pods := dict "app.kubernetes.io/name" .name | toJson }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .name }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name)) }}
spec:
  podSelector: {matchLabels: {{ $pods }}}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector: {matchLabels: {{ $pods }}}
      ports: [{port: peer}]
    - from:
        - podSelector: {matchLabels: {tidegate-client: "true"}}
      ports:
        - port: client
        {{- if $.Values.mysql.enabled }}
        - port: mysql
        {{- end }}
    - from:
        - namespaceSelector: {}
          podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}
      ports: [{port: health}]
    {{- range $.Values.networkPolicy.extraIngress }}
    - {{ toJson . }}
    {{- end }}
  egress:
    - to:
        - podSelector: {matchLabels: {{ $pods }}}
      ports: [{port: peer}]
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    {{- if and $.Values.backup.enabled $.Values.backup.s3.url }}
    {{- $store := urlParse $.Values.backup.s3.endpoint }}
    - ports:
        - port: {{ regexFind ":[0-9]+$" $store.host | trimPrefix ":" | default (ternary 80 443 (eq $store.scheme "http")) }}
    {{- end }}
    {{- range $.Values.networkPolicy.extraEgress }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
{{- if rest $names }}
{{- $shards := dict "matchExpressions" (list (dict "key" "app.kubernetes.io/name" "operator" "In" "values" $names)) | toJson }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ first $names }}-shards
  labels: {{ include "tidegate.labels" (list $) }}
spec:
  podSelector: {{ $shards }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from: [{podSelector: {{ $shards }}}]
      ports: [{port: peer}]
  egress:
    - to: [{podSelector: {{ $shards }}}]
      ports: [{port: peer}]
{{- end }}
{{- end }}
