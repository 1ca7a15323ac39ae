{{- if .Values.removeMembersOnScaleDown }}
{{- $name := include "etcd.name" . -}}
# The settings that depend on the number of members. They are not in the pod template, so scaling restarts no member.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  labels: {{- include "etcd.labels" . | nindent 4 }}
data:
  REPLICAS: {{ int .Values.replicas | quote }}
  # Read by the hook of the next upgrade or rollback.
  HAS_JOIN_USER: {{ empty .Values.auth.secretName | not | quote }}
  {{- include "etcd.memberSettings" (list . (printf "%s.%s.svc" $name .Release.Namespace)) | nindent 2 }}
{{- end }}
