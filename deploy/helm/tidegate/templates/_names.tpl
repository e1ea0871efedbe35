{{/* The claims are found by this name, so an installation must get the same name from every version of the chart. */}}
{{- define "tidegate.name" }}
{{- if .Values.name }}{{ .Values.name }}
{{- else if .Values.nameSuffix }}{{ .Release.Name }}-{{ .Values.nameSuffix }}
{{- else if contains "/charts/" .Template.BasePath }}{{ include "tidegate.subchartName" . }}
{{- else }}{{ .Release.Name }}
{{- end }}
{{- end }}

{{/*
By Helm's convention, an application takes the name of a release that contains its chart's name. A new subchart then
adds `-db`. Only a cluster can tell that it is new: without one, `lookup` does not even give an empty list.
*/}}
{{- define "tidegate.subchartName" }}
{{- $name := .Release.Name }}
{{- $service := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "serviceName" "" }}
{{- if ne $service (print $name "-peers") }}
  {{- $claims := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
  {{- $owners := list }}
  {{- range $claims.items }}
    {{- $owner := dig "metadata" "labels" "app.kubernetes.io/name" "" . }}
    {{- if hasPrefix (printf "data-%s-" $owner) .metadata.name }}{{ $owners = append $owners $owner }}{{ end }}
  {{- end }}
  {{- $isTaken := contains (splitList "/" .Template.BasePath | first) $name }}
  {{- if or (has (print $name "-db") $owners) (and $isTaken $claims (not (has $name $owners))) }}
    {{- $name = print $name "-db" }}
  {{- else if and $isTaken (not $claims) (hasKey .Values "enabled") }}
    {{- /* Chart 0.3.0 rejects `enabled`, so this refuses none of its installations. */}}
    {{- fail (printf "without a cluster, this subchart cannot choose its name: set nameSuffix = db, or name = %s if its StatefulSet has that name" $name) }}
  {{- end }}
{{- end }}
{{- $name }}
{{- end }}

{{/* Takes the root and maps of labels, of which the first wins. Selectors and claim templates must not use it. */}}
{{- define "tidegate.labels" }}
{{- $labels := dict }}
{{- range append (rest .) (first .).Values.commonLabels | compact }}{{ $labels = merge $labels . }}{{ end }}
{{- toJson $labels }}
{{- end }}

{{- define "tidegate.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{- define "tidegate.scheme" -}}
{{ ternary "https" "http" .Values.security.enabled }}
{{- end }}

{{/* A list with the `id` of each shard, the `name` of its StatefulSet, and its headless Service `peers`. */}}
{{- define "tidegate.shards" }}
{{- $name := include "tidegate.name" . }}
{{- range until (int .Values.shards) }}
{{- $suffix := ternary "" (printf "-s%d" (add1 .)) (eq . 0) }}
- {id: s{{ add1 . }}, name: "{{ $name }}{{ $suffix }}", peers: "{{ $name }}-peers{{ $suffix }}"}
{{- end }}
{{- end }}

{{/* The names that clients use. Every possible pod is among them, so scaling needs no new certificate. */}}
{{- define "tidegate.hosts" }}
{{- $services := list (printf "%s-primary" (include "tidegate.name" .)) }}
{{- range $shard := include "tidegate.shards" . | fromYamlArray }}
{{- $services = concat $services (list .name (printf "*.%s" .peers)) }}
{{- /* Clients accept no wildcard above a single label. */}}
{{- range until 9 }}
- {{ $shard.name }}-{{ . }}.{{ $shard.peers }}
{{- end }}
{{- end }}
{{- range $services }}
- "{{ . }}"
- "{{ . }}.{{ $.Release.Namespace }}"
- "{{ . }}.{{ $.Release.Namespace }}.svc"
- "{{ . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}"
{{- end }}
{{- /* For `kubectl port-forward`. */}}
- localhost
{{- range .Values.security.hosts }}
- {{ quote . }}
{{- end }}
{{- end }}

{{- define "tidegate.peerHosts" }}
{{- $cluster := dig "cluster" "name" "tidegate" .Values.config }}
- "{{ $cluster }}.tidegate.internal"
- "*.{{ $cluster }}.tidegate.internal"
{{- end }}
