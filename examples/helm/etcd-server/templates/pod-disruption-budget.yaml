{{- if .Values.podDisruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "etcd.name" . | quote }}
  labels: {{- include "etcd.labels" . | nindent 4 }}
spec:
  # Node drains evict one member at a time.
  maxUnavailable: 1
  selector:
    matchLabels: { {{ include "etcd.selector" . }} }
{{- end }}
