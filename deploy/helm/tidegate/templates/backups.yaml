{{- with .Values.backup }}
{{- if and .enabled (not .s3.url) (not .volume.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "tidegate.name" $ }}-backups
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/component" "backups")) }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [{{ .volume.accessMode }}]
  {{- with .volume.class }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ .volume.size }}}
{{- end }}
{{- end }}
