{{/* tidegate.toml. Takes the root and a shard. It lists only the founders, so scaling restarts no pod. */}}
{{- define "tidegate.config" }}
{{- $values := (first .).Values }}
{{- $shard := last . }}
{{- $peers := list }}
{{- range until (int (min 3 $values.replicas)) }}
  {{- $peers = append $peers (printf "%s-%d=http://%s-%d.%s:9070" $shard.name . $shard.name . $shard.peers) }}
{{- end }}
{{- $cluster := dict "mode" "managed" "peers" $peers }}
{{- if eq (int $values.replicas) 2 }}
  {{- $cluster = dict "role" "ordinal" "peers" $peers }}
{{- end }}
{{- if $values.newCluster }}
  {{- $_ := set $cluster "new_cluster" true }}
{{- end }}
{{- $listen := dict "client" "[::]:8080" "peer" "[::]:9070" "health" "[::]:7071" "insecure" (not $values.security.enabled) }}
{{- $config := dict "cluster" $cluster "listen" $listen }}
{{- if $values.security.enabled }}
  {{- $tls := dict "peer_ca" "/secrets/peer/ca.crt" }}
  {{- range list "peer" "client" }}
    {{- $_ := set $tls (print . "_cert") (printf "/secrets/%s/tls.crt" .) }}
    {{- $_ = set $tls (print . "_key") (printf "/secrets/%s/tls.key" .) }}
  {{- end }}
  {{- $_ := set $config "tls" $tls }}
  {{- $_ = set $config "auth" (dict "tokens_file" "/secrets/tokens/tokens") }}
{{- end }}
{{- if $values.mysql.enabled }}
  {{- $_ := set $listen "mysql" "[::]:3306" }}
{{- end }}
{{- if $values.backup.enabled }}
  {{- $backup := dict "to" ($values.backup.s3.url | default "/var/backups/tidegate") }}
  {{- with $values.backup.s3.endpoint }}{{ $_ := set $backup "endpoint" . }}{{ end }}
  {{- if $values.backup.s3.credentialsSecret }}{{ $_ := set $backup "credentials_file" "/secrets/store/credentials" }}{{ end }}
  {{- if $values.backup.keySecret }}{{ $_ := set $backup "key_file" "/secrets/backup/key" }}{{ end }}
  {{- $_ := set $config "backup" $backup }}
{{- end }}
{{- range $section, $keys := mergeOverwrite $config (deepCopy $values.config) }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Each pod carries its settings, so a container that restarts never reads those of a later revision. */}}
{{- define "tidegate.configAnnotation" -}}
{{ dict "tidegate/config" (include "tidegate.config" . | trim) | toJson }}
{{- end }}

{{- define "tidegate.configVolume" -}}
- name: settings
  downwardAPI:
    items:
      - path: tidegate.toml
        fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['tidegate/config']"}
{{- end }}

{{/* Takes a StatefulSet. */}}
{{- define "tidegate.configOf" -}}
{{ dig "spec" "template" "metadata" "annotations" "tidegate/config" "" . }}
{{- end }}
