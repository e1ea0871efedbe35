{{- /*
Removes members before their pods stop. If it fails, Helm changes nothing. An upgrade that is known to stop no pod goes
without it, so that it can repair a cluster that is down. A rollback renders nothing anew, and cannot know.

Shards are checked first, so that an upgrade that is refused for them removes no member. That takes a Job of its own,
because Helm does not print the log of an init container.
*/}}
{{- if gt (int .Values.replicas) 2 }}
{{- $name := include "tidegate.name" . }}
{{- $shards := include "tidegate.shards" . | fromYamlArray }}
{{- $mayShrink := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-s%d" $name (add1 .Values.shards)) }}
{{- $ids := list }}
{{- range $shards }}
  {{- $ids = append $ids .id }}
  {{- $pods := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" $.Release.Namespace .name) | int }}
  {{- $mayShrink = or $mayShrink (gt $pods (int $.Values.replicas)) }}
{{- end }}
{{- range $weight, $job := list "shards" "shrink" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $job }}
  labels: {{ include "tidegate.labels" (list $) }}
  annotations:
    helm.sh/hook: pre-rollback{{ if $mayShrink }},pre-upgrade{{ end }}
    helm.sh/hook-weight: {{ quote $weight }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # A pod that starts late must not remove members after Helm has given up.
  activeDeadlineSeconds: {{ add $.Values.scaling.timeoutSeconds 90 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" (print $name "-" $job) "tidegate-client" "true")) }}
    spec:
      {{- include "tidegate.adminPod" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        {{- if eq $job "shards" }}
        - name: shards
          {{- include "tidegate.adminContainer" $ | nindent 10 }}
          args: [shard, list, "--at-most={{ join "," $ids }}"]
        {{- else }}
        {{- range $shards }}
        - name: members-{{ .id }}
          {{- include "tidegate.adminContainer" $ | nindent 10 }}
          args:
            {{- include "tidegate.scale" (list $ .) | nindent 12 }}
            - --if-running
            - --timeout={{ $.Values.scaling.timeoutSeconds }}s
        {{- end }}
        {{- end }}
{{- end }}
{{- end }}
