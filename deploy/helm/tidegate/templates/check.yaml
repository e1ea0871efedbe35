{{- /*
The new image checks the new settings before Helm changes anything. A rollout that stops at its first pod is not enough,
because Kubernetes makes a deleted pod from the newest template. The check needs no running node, and mounts no Secret,
because the same upgrade may create it. The settings of shards differ only in their peers.
*/}}
{{- if not .Values.skipConfigCheck }}
{{- $shard := include "tidegate.shards" . | fromYamlArray | first }}
{{- $name := print $shard.name "-check" }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{ include "tidegate.labels" (list $) }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" $name)) }}
      annotations: {{ include "tidegate.configAnnotation" (list $ $shard) }}
    spec:
      {{- include "tidegate.pod" . | nindent 6 }}
      {{- /* The account can hold the Secret that pulls the image. One that this upgrade creates does not exist yet. */}}
      {{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $shard.name }}
      {{- with dig "spec" "template" "spec" "serviceAccountName" "" $running }}
      {{- if eq . $.Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- end }}
      hostname: {{ $shard.name }}-0
      restartPolicy: Never
      containers:
        - name: check
          {{- include "tidegate.jobContainer" . | nindent 10 }}
          args: [config, check, /etc/tidegate/tidegate.toml]
          volumeMounts:
            - {name: settings, mountPath: /etc/tidegate}
      volumes:
        {{- include "tidegate.configVolume" . | nindent 8 }}
{{- end }}
