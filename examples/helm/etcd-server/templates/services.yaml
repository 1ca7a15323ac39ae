{{- $name := include "etcd.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "etcd.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
spec:
  # Headless service for peers: each pod gets a DNS name, even before it is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{ include "etcd.selector" . }} }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-client
  labels: {{- include "etcd.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # Service for clients: routes only to members that are ready.
  type: {{ .Values.service.type }}
  selector: { {{ include "etcd.selector" . }} }
  ports:
    - { name: client, port: 2379 }
