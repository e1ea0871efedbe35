{{- /*
Adds members and shards. It is no hook: with --wait, Helm would run that when the new pods are ready, and they are not
before they are members. A Job cannot be changed, so each revision has its own.
*/}}
{{- if gt (int .Values.replicas) 2 }}
{{- $name := include "tidegate.name" . }}
{{- $shards := include "tidegate.shards" . | fromYamlArray }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-grow-{{ .Release.Revision }}-{{ list .Values .Chart.Version | toJson | sha256sum | trunc 5 }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" (print $name "-grow"))) }}
spec:
  backoffLimit: 30
  {{- /*
  Tools that render without seeing the cluster, such as Argo CD, would run an expired Job again, and so add members that
  were removed by hand. Helm needs the expiry, because it can leave a Job behind after a failed upgrade.
  */}}
  {{- if lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt" }}
  ttlSecondsAfterFinished: 3600
  {{- end }}
  template:
    metadata:
      labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" (print $name "-grow") "tidegate-client" "true")) }}
    spec:
      {{- include "tidegate.adminPod" . | nindent 6 }}
      restartPolicy: OnFailure
      # These run in turn.
      initContainers:
        {{- range $shards }}
        - name: members-{{ .id }}
          {{- include "tidegate.adminContainer" $ | nindent 10 }}
          args:
            {{- include "tidegate.scale" (list $ .) | nindent 12 }}
            - --timeout=1h
        {{- end }}
        {{- if rest $shards }}
        - name: databases
          {{- include "tidegate.adminContainer" . | nindent 10 }}
          args: [db, enable]
        {{- end }}
        {{- range rest $shards }}
        - name: shard-{{ .id }}
          {{- include "tidegate.adminContainer" $ | nindent 10 }}
          args: [shard, add, {{ .id }}, "http://{{ .name }}-0.{{ .peers }}:9070"]
        {{- end }}
      containers:
        - name: report
          {{- include "tidegate.adminContainer" . | nindent 10 }}
          args: [members]
{{- end }}
