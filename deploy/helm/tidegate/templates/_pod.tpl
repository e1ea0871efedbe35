{{/* What the pods of nodes and of Jobs share. */}}
{{- define "tidegate.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.podSecurityContext }}
securityContext: {{ toJson . }}
{{- else }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "tidegate.container" -}}
image: {{ include "tidegate.image" . }}
{{- with .Values.securityContext }}
securityContext: {{ toJson . }}
{{- else }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
{{- end }}

{{/* The Secrets of a node, by their directories in /secrets. */}}
{{- define "tidegate.secrets" }}
{{- $name := include "tidegate.name" . }}
{{- $secrets := dict }}
{{- if .Values.security.enabled }}
  {{- range list "peer" "client" "tokens" }}{{ $_ := set $secrets . (printf "%s-%s" $name .) }}{{ end }}
{{- end }}
{{- if .Values.backup.enabled }}
  {{- with .Values.backup.s3.credentialsSecret }}{{ $_ := set $secrets "store" . }}{{ end }}
  {{- with .Values.backup.keySecret }}{{ $_ := set $secrets "backup" . }}{{ end }}
{{- end }}
{{- toYaml $secrets }}
{{- end }}

{{/* The pod of a Job that administers the cluster. */}}
{{- define "tidegate.adminPod" -}}
{{ include "tidegate.pod" . }}
terminationGracePeriodSeconds: 15
{{- if .Values.security.enabled }}
volumes:
  - name: admin
    projected:
      defaultMode: 0440
      sources:
        - secret:
            name: {{ include "tidegate.name" . }}-client
            items: [{key: ca.crt, path: ca.crt}]
        - secret:
            name: {{ include "tidegate.name" . }}-credentials
            items: [{key: admin, path: token}]
{{- end }}
{{- end }}

{{- define "tidegate.jobContainer" -}}
{{ include "tidegate.container" . }}
terminationMessagePolicy: FallbackToLogsOnError
resources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 256Mi}
{{- end }}

{{- define "tidegate.adminContainer" -}}
{{ include "tidegate.jobContainer" . }}
env:
  - {name: TIDEGATE_URL, value: "{{ include "tidegate.scheme" . }}://{{ include "tidegate.name" . }}:8080"}
{{- if .Values.security.enabled }}
  - {name: TIDEGATE_CA_FILE, value: /secrets/ca.crt}
  - {name: TIDEGATE_TOKEN_FILE, value: /secrets/token}
volumeMounts:
  - {name: admin, mountPath: /secrets}
{{- end }}
{{- end }}

{{/* Takes the root and a shard. */}}
{{- define "tidegate.scale" }}
{{- $root := first . }}
{{- $shard := last . -}}
- members
- scale
- {{ quote $root.Values.replicas }}
- --name={{ $shard.name }}-{}
- --peer-url=http://{{ $shard.name }}-{}.{{ $shard.peers }}:9070
- --client-url={{ include "tidegate.scheme" $root }}://{{ $shard.name }}-{}.{{ $shard.peers }}:8080
{{- end }}
