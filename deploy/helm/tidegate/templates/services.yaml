{{- define "tidegate.clientPorts" -}}
- {name: client, port: 8080, targetPort: client}
{{- if .Values.mysql.enabled }}
- {name: mysql, port: 3306, targetPort: mysql}
{{- end }}
{{- end }}
{{- range include "tidegate.shards" . | fromYamlArray }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name)) }}
spec:
  selector: {app.kubernetes.io/name: {{ .name }}}
  sessionAffinity: ClientIP
  ports:
    {{- include "tidegate.clientPorts" $ | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .peers }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name "app.kubernetes.io/component" "peers")) }}
spec:
  selector: {app.kubernetes.io/name: {{ .name }}}
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: peer, port: 9070, targetPort: peer}
    - {name: health, port: 7071, targetPort: health}
{{- if eq (int $.Values.replicas) 2 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-primary
  labels: {{ include "tidegate.labels" (list $) }}
spec:
  selector:
    app.kubernetes.io/name: {{ .name }}
    statefulset.kubernetes.io/pod-name: {{ .name }}-{{ $.Values.pair.primary }}
  ports:
    {{- include "tidegate.clientPorts" $ | nindent 4 }}
{{- end }}
{{- end }}
