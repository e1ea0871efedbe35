{{/* The claims are found by this name, so the same values must give the same name in every version of the chart. */}}
{{- define "tidegate.name" -}}
{{ .Values.name | default (list .Release.Name .Values.nameSuffix | compact | join "-") }}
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
