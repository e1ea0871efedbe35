{{- /* Pods of chart 0.3.0 read their settings from a ConfigMap. It stays unchanged until a rollout has replaced them all. */}}
{{- range include "tidegate.shards" . | fromYamlArray }}
{{- $config := lookup "v1" "ConfigMap" $.Release.Namespace .name | dig "data" "tidegate.toml" "" }}
{{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace .name }}
{{- $isRolling := ne (dig "status" "currentRevision" "" $set) (dig "status" "updateRevision" "" $set) }}
{{- if and $config (or $isRolling (not (include "tidegate.configOf" $set))) $.Release.IsUpgrade }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .name }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name)) }}
data:
  tidegate.toml: {{ toJson $config }}
{{- end }}
{{- end }}
