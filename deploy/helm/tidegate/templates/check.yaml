{{- /*
The new image checks the new settings before Helm changes anything. A rollout that stops at its first pod is not enough,
because Kubernetes makes a deleted pod from the newest template. The check needs no running node. The settings of shards
differ only in their peers.

Secrets are optional, so that a missing one gives a message instead of a pod that waits. A file is pending if this upgrade
may create it, or if its volume may be bound to a node or an account. An empty directory stands in for such a volume.
*/}}
{{- if not .Values.skipConfigCheck }}
{{- $shard := include "tidegate.shards" . | fromYamlArray | first }}
{{- $name := print $shard.name "-check" }}
{{- $secrets := include "tidegate.secrets" . | fromYaml }}
{{- $pending := list "/var/lib/tidegate" }}
{{- if and .Values.security.enabled (ne .Values.security.certificates "existing") }}
  {{- range list "ca.crt" "tls.crt" "tls.key" }}
    {{- $pending = concat $pending (list (print "/secrets/peer/" .) (print "/secrets/client/" .)) }}
  {{- end }}
{{- end }}
{{- if and .Values.security.enabled (not .Values.security.existingTokens) }}
  {{- $pending = append $pending "/secrets/tokens/tokens" }}
{{- end }}
{{- $volumes := list }}
{{- $standIns := list "data" }}
{{- range .Values.extraVolumes }}
  {{- $volume := deepCopy . }}
  {{- range dig "projected" "sources" (list $volume) $volume }}
    {{- with .secret | default .configMap }}{{ $_ := set . "optional" true }}{{ end }}
  {{- end }}
  {{- if pick . "secret" "configMap" "projected" "emptyDir" }}
    {{- $volumes = append $volumes $volume }}
  {{- else }}
    {{- $standIns = append $standIns .name }}
  {{- end }}
{{- end }}
{{- range .Values.extraVolumeMounts }}
  {{- if eq .name "archive" }}{{ $standIns = append $standIns .name | uniq }}{{ end }}
  {{- if has .name $standIns }}{{ $pending = append $pending .mountPath }}{{ end }}
{{- end }}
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
          {{- /* An older image ignores these variables, and would refuse the flags. */}}
          env:
            - {name: TIDEGATE_CHECK_STRICT, value: "true"}
            - {name: TIDEGATE_CHECK_PENDING, value: {{ join "," $pending | quote }}}
            {{- range .Values.extraEnv }}
            {{- if not (pick (.valueFrom | default dict) "secretKeyRef" "configMapKeyRef") }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tidegate}
            - {name: settings, mountPath: /etc/tidegate}
            - {name: tmp, mountPath: /tmp}
            {{- range $volume, $_ := $secrets }}
            - {name: {{ $volume }}, mountPath: /secrets/{{ $volume }}}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include "tidegate.configVolume" . | nindent 8 }}
        {{- range append $standIns "tmp" }}
        - {name: {{ quote . }}, emptyDir: {}}
        {{- end }}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 0440, optional: true}
        {{- end }}
        {{- range $volumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
