{{- /*
The hooks are rendered for every upgrade, because a rollback runs the hooks that were stored with its target revision. They run
before NAME-members is updated, so that ConfigMap still describes the current release.
*/}}
{{- if .Values.removeMembersOnScaleDown }}
{{- $name := include "etcd.name" . }}
{{- $domain := include "etcd.domain" . }}
{{- $replicas := int .Values.replicas }}
{{- $remaining := list }}
{{- range until $replicas }}
{{- $remaining = append $remaining (printf "%s://%s-%d.%s:2379" (include "etcd.scheme" $) $name . $domain) }}
{{- end }}
{{- $current := dict "name" (printf "%s-members" $name) "optional" true }}
{{- $env := list
  (dict "name" "NAME" "value" $name)
  (dict "name" "RELEASE" "value" .Release.Name)
  (dict "name" "SERVICE" "value" $domain)
  (dict "name" "REPLICAS" "valueFrom" (dict "configMapKeyRef" (merge (dict "key" "REPLICAS") $current)))
  (dict "name" "HAS_JOIN_USER" "valueFrom" (dict "configMapKeyRef" (merge (dict "key" "HAS_JOIN_USER") $current)))
  (dict "name" "SETTLE_SECONDS" "value" "20")
  (dict "name" "TIMEOUT_SECONDS" "value" "90")
  (dict "name" "SCALING_TO" "value" (toString $replicas))
  (dict "name" "ETCDCTL_ENDPOINTS" "value" (join "," $remaining)) -}}
# Delays the rejoin of a removed member, so that its pod is deleted first. See start-member.sh.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-scaling
  labels: {{- include "etcd.hookLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  SCALING_TO: {{ quote $replicas }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # Every revision uses this name, so that a new hook replaces one that an interrupted command left running.
  name: {{ $name }}-scale-down
  labels: {{- include "etcd.hookLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # A job that could not start in time must not remove members long after its upgrade has failed.
  activeDeadlineSeconds: 290
  template:
    metadata:
      labels: {{- include "etcd.hookLabels" . | nindent 8 }}
    spec:
      {{- include "etcd.hookPodSettings" . | nindent 6 }}
      {{- include "etcd.etcdctlPod" (dict "root" . "script" "files/prepare-release.sh" "env" $env) | nindent 6 }}
{{- end }}
