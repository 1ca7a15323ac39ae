{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "etcd.name" . | quote }}
  labels: {{- include "etcd.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: { {{ include "etcd.selector" . }} }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { {{ include "etcd.selector" . }} }
      ports: [{ port: 2379 }, { port: 2380 }, { port: 2381 }]
    - from:
        - podSelector:
            matchLabels: { {{ include "etcd.hookLabels" . }} }
      ports: [{ port: 2379 }, { port: 2381 }]
    {{- /* A rule with an empty `from` would admit everyone. */}}
    {{- with .Values.networkPolicy.clients }}
    - from: {{- toYaml . | nindent 8 }}
      ports: [{ port: 2379 }]
    {{- end }}
    {{- with .Values.networkPolicy.metrics }}
    - from: {{- toYaml . | nindent 8 }}
      ports: [{ port: 2381 }]
    {{- end }}
{{- end }}
