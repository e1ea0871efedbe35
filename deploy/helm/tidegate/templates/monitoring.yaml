{{- if .Values.monitoring.enabled }}
{{- range include "tidegate.shards" . | fromYamlArray }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .name }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name) $.Values.monitoring.labels) }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {app.kubernetes.io/name: {{ .name }}, app.kubernetes.io/component: peers}
  endpoints:
    - {port: health, path: /metrics, interval: 15s}
{{- end }}
{{- end }}
