{{- /* deploy/k8s/base gives the reasons for these settings, and deploy/test/test_chart.py keeps both equal. */}}
{{- $name := include "tidegate.name" . }}
{{- $secrets := include "tidegate.secrets" . | fromYaml }}
{{- $archive := "" }}
{{- if and .Values.backup.enabled (not .Values.backup.s3.url) }}
  {{- $archive = .Values.backup.volume.existingClaim | default (printf "%s-backups" $name) }}
{{- end }}
{{- range include "tidegate.shards" . | fromYamlArray }}
{{- $pods := dict "app.kubernetes.io/name" .name | toJson }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name)) }}
spec:
  replicas: {{ $.Values.replicas }}
  serviceName: {{ .peers }}
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{ $pods }}
  template:
    metadata:
      labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name) $.Values.podLabels) }}
      annotations: {{ merge (include "tidegate.configAnnotation" (list $ .) | fromJson) $.Values.podAnnotations | toJson }}
    spec:
      {{- include "tidegate.pod" $ | nindent 6 }}
      {{- with $.Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: 40
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{ $pods }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ $pods }}
      containers:
        - name: tidegate
          {{- include "tidegate.container" $ | nindent 10 }}
          args: [serve, --config, /etc/tidegate/tidegate.toml]
          {{- with $.Values.extraEnv }}
          env: {{ toJson . }}
          {{- end }}
          ports:
            - {name: client, containerPort: 8080}
            - {name: peer, containerPort: 9070}
            - {name: health, containerPort: 7071}
            {{- if $.Values.mysql.enabled }}
            - {name: mysql, containerPort: 3306}
            {{- end }}
          startupProbe:
            httpGet: {path: /startupz, port: health}
            periodSeconds: 1
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: health}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: "/readyz?service", port: health}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              exec:
                command: [tidegate, drain, --wait, 5s]
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tidegate}
            - {name: settings, mountPath: /etc/tidegate}
            - {name: tmp, mountPath: /tmp}
            {{- range $volume, $_ := $secrets }}
            - {name: {{ $volume }}, mountPath: /secrets/{{ $volume }}}
            {{- end }}
            {{- if $archive }}
            - {name: archive, mountPath: /var/backups/tidegate}
            {{- end }}
            {{- range $.Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include "tidegate.configVolume" $ | nindent 8 }}
        - name: tmp
          emptyDir: {}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
        {{- end }}
        {{- with $archive }}
        - name: archive
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        {{- range $.Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $.Values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  labels: {{ include "tidegate.labels" (list $ (dict "app.kubernetes.io/name" .name)) }}
spec:
  maxUnavailable: 1
  {{- if eq (int $.Values.replicas) 2 }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels: {{ $pods }}
{{- end }}
