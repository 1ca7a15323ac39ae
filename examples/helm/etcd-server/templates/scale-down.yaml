{{- /*
The hooks are rendered for every upgrade, because a rollback runs the hooks that were stored with its target revision. They run
before NAME-members is updated, so that ConfigMap still has the previous number of members.
*/}}
{{- if .Values.removeMembersOnScaleDown }}
{{- $name := include "etcd.name" . }}
{{- $domain := include "etcd.domain" . }}
{{- $replicas := int .Values.replicas }}
{{- $remaining := list }}
{{- range until $replicas }}
{{- $remaining = append $remaining (printf "%s://%s-%d.%s:2379" (include "etcd.scheme" $) $name . $domain) }}
{{- end }}
{{- $previous := dict "name" (printf "%s-members" $name) "key" "REPLICAS" "optional" true }}
{{- $env := list
  (dict "name" "NAME" "value" $name)
  (dict "name" "SERVICE" "value" $domain)
  (dict "name" "REPLICAS" "valueFrom" (dict "configMapKeyRef" $previous))
  (dict "name" "SCALING_TO" "value" (toString $replicas))
  (dict "name" "ETCDCTL_ENDPOINTS" "value" (join "," $remaining)) -}}
# Keeps a removed member from joining again before its pod is deleted.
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
  name: {{ $name }}-scale-down
  labels: {{- include "etcd.hookLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # A job that could not start in time must not remove members long after its upgrade has failed.
  activeDeadlineSeconds: 290
  template:
    metadata:
      labels: {{- include "etcd.hookLabels" . | nindent 8 }}
    spec:
      {{- include "etcd.hookPodSettings" . | nindent 6 }}
      {{- include "etcd.etcdctlPod" (dict "root" . "script" "files/remove-members.sh" "env" $env) | nindent 6 }}
{{- end }}
