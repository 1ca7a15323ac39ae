{{- if and .Values.auth.jwt.enabled (not .Values.auth.jwt.secretName) }}
{{- $name := printf "%s-jwt" (include "etcd.name" .) -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "etcd.labels" . | nindent 4 }}
data:
  {{- /* An upgrade keeps the key, so that all members accept the same tokens. */}}
  key: {{ dig "data" "key" (randBytes 32) (lookup "v1" "Secret" .Release.Namespace $name) | quote }}
{{- end }}
