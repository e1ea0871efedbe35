{{- /* Rejects what the schema cannot explain. Renders nothing. */}}
{{- $name := include "tidegate.name" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isPair := eq (int .Values.replicas) 2 }}
{{- $ack := dig "cluster" "ack" "auto" .Values.config | toString | replace "auto" "1" | int }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,34}[a-z0-9])?$" $name) }}
  {{- fail "set `name` to at most 36 lower-case letters, digits and hyphens that begin with a letter" }}
{{- end }}
{{- if and .Values.name .Values.nameSuffix }}
  {{- fail "set only one of name and nameSuffix" }}
{{- end }}
{{- if and (hasKey .Values "enabled") (not .Values.enabled) }}
  {{- fail (printf "enabled = false needs `condition: %s.enabled` in the dependencies of a parent chart" .Chart.Name) }}
{{- end }}
{{- if and .Values.nameSuffix (not $running) }}
  {{- if lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "serviceName" "" | eq (print .Release.Name "-peers") }}
    {{- fail (printf "nameSuffix would leave the data of %s behind: set name = %s instead" .Release.Name .Release.Name) }}
  {{- end }}
{{- end }}
{{- range .Values.extraVolumes }}
  {{- if has .name (list "data" "settings" "tmp" "peer" "client" "tokens" "store" "backup" "archive") }}
    {{- fail (printf "the chart has its own volume `%s`: choose another name in extraVolumes" .name) }}
  {{- end }}
{{- end }}
{{- range .Values.extraEnv }}
  {{- if hasPrefix "TIDEGATE_" .name }}
    {{- fail (printf "%s in extraEnv would not be checked: set its key in config" .name) }}
  {{- end }}
{{- end }}
{{- if and $isPair (gt (int .Values.shards) 1) }}
  {{- fail "shards need 3 or more replicas" }}
{{- end }}
{{- if and (not $isPair) (ne (int .Values.pair.primary) 0) }}
  {{- fail "pair.primary needs replicas = 2: more pods elect their primary" }}
{{- end }}
{{- if ge $ack (int .Values.replicas) }}
  {{- fail "config.cluster.ack must be less than replicas" }}
{{- end }}
{{- if and (lt $ack 1) (gt (int .Values.shards) 1) }}
  {{- fail "shards need config.cluster.ack of 1 or more" }}
{{- end }}
{{- range list "node.id" "node.data_dir" "cluster.mode" "cluster.role" "cluster.peers" "cluster.new_cluster" "backup.to" "backup.endpoint" }}
  {{- $key := splitList "." . }}
  {{- if hasKey (get $.Values.config (first $key) | default dict) (last $key) }}
    {{- fail (printf "config.%s follows from the other values, and cannot be set" .) }}
  {{- end }}
{{- end }}
{{- with .Values.backup }}
  {{- if and (not .s3.url) (or .s3.endpoint .s3.credentialsSecret) }}
    {{- fail "backup.s3 needs its url" }}
  {{- end }}
  {{- if gt (len (compact (list .s3.url .volume.existingClaim .volume.class))) 1 }}
    {{- fail "set only one of backup.s3.url, backup.volume.existingClaim and backup.volume.class" }}
  {{- end }}
{{- end }}
{{- with .Values.security }}
  {{- if and .hosts (eq .certificates "existing") }}
    {{- fail "security.hosts cannot be added to existing certificates" }}
  {{- end }}
  {{- if and .existingTokens (omit .tokens "app") }}
    {{- fail "security.tokens cannot be added to existing tokens" }}
  {{- end }}
{{- end }}
{{- /* It could give votes to a majority of pods between the hook that removes members and their stop. */}}
{{- if ge (dig "spec" "replicas" 0 $running | int) (mul 2 .Values.replicas) }}
  {{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
    {{- if and (hasPrefix (print $name "-grow-") .metadata.name) (not (dig "status" "conditions" list .)) }}
      {{- fail (printf "the Job %s is still adding members: wait for it, or delete it" .metadata.name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* With --reuse-values it would stay for good, and let the next loss of the volumes pass. */}}
{{- if and .Values.newCluster (contains "new_cluster = true" (include "tidegate.configOf" $running)) (dig "status" "readyReplicas" 0 $running) }}
  {{- fail "the new cluster has started: set newCluster=false" }}
{{- end }}
{{- $former := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "tidegate.toml" "" }}
{{- with include "tidegate.configOf" $running | default $former }}
  {{- if eq $isPair (contains "mode = \"managed\"" .) }}
    {{- fail "an upgrade cannot change between a pair (replicas = 2) and a cluster with automatic failover (3 or more)" }}
  {{- end }}
{{- end }}
