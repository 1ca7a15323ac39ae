{{- $name := include "etcd.name" . }}
{{- $labels := include "etcd.labels" . | fromYaml }}
{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ quote $name }}
  labels: {{- merge (dict) .labels $labels | toYaml | nindent 4 }}
spec:
  # The headless service includes members that are not ready. Its name becomes the label `job`.
  selector:
    matchLabels: { {{ include "etcd.selector" $ }}, app.kubernetes.io/component: members }
  endpoints:
    - { port: metrics, interval: {{ .interval }} }
{{- end }}
{{- end }}

{{- with .Values.monitoring.alerts }}
{{- if .enabled }}
{{- /* The rules are written for the job "etcd" and for one backup per day. */}}
{{- $interval := $.Values.backup.interval }}
{{- $seconds := 0 }}
{{- range regexFindAll "[0-9]+[hms]" $interval -1 }}
{{- $seconds = add $seconds (mul (regexFind "[0-9]+" . | atoi) (get (dict "h" 3600 "m" 60 "s" 1) (regexFind "[hms]" .))) }}
{{- end }}
{{- $rules := print ($.Files.Get "files/alerts.yml") ($.Files.Get "files/replica-alert.yml")
  | replace "REPLICAS" (toString (int $.Values.replicas))
  | replace `job="etcd"` (printf "job=%q,namespace=%q" $name $.Release.Namespace)
  | replace "> 2 * 86400" (printf "> 2 * %d" $seconds)
  | replace "is older than two days" (printf "is older than twice the interval of %s" $interval)
  | fromYaml }}
{{- range (first $rules.groups).rules }}
{{- $_ := set .labels "namespace" $.Release.Namespace }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  labels: {{- merge (dict) .labels $labels | toYaml | nindent 4 }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- end }}

{{- with .Values.monitoring.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- merge (dict) .labels $labels | toYaml | nindent 4 }}
data:
  {{- /* The sidecar writes all dashboards to one folder, where file names and titles must be unique. */}}
  {{- $title := printf `"title": "etcd (%s/%s)"` $.Release.Namespace $name }}
  etcd-server_{{ $.Release.Namespace }}_{{ $name }}.json: |
    {{- $.Files.Get "files/dashboard.json" | replace `"title": "etcd"` $title | trim | nindent 4 }}
{{- end }}
{{- end }}
