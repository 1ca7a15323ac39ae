{{- if .Values.tls.certManager.enabled }}
{{- $name := include "etcd.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $certManager := .Values.tls.certManager -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ quote $name }}
  labels: {{- include "etcd.labels" . | nindent 4 }}
spec:
  secretName: {{ include "etcd.tlsSecret" . | quote }}
  issuerRef: {{- $certManager.issuerRef | default (dict "name" (printf "%s-ca" $name)) | toYaml | nindent 4 }}
  commonName: {{ $name }}-member
  # The wildcards cover any number of members, so scaling needs no new certificate.
  dnsNames:
    - localhost
    - {{ $name }}-client
    - {{ $name }}-client.{{ $namespace }}
    {{- range list "svc" (printf "svc.%s" .Values.clusterDomain) }}
    - {{ $name }}-client.{{ $namespace }}.{{ . }}
    - "*.{{ $name }}.{{ $namespace }}.{{ . }}"
    {{- end }}
    {{- range $certManager.extraDnsNames }}
    - {{ quote . }}
    {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  duration: {{ $certManager.duration }}
  renewBefore: {{ $certManager.renewBefore }}
{{- if not $certManager.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels: {{- include "etcd.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  labels: {{- include "etcd.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-ca
  issuerRef: { name: {{ $name }}-self-signed }
  commonName: {{ $name }}-ca
  isCA: true
  # A renewed CA keeps its key, so the certificates that it has signed stay valid.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  duration: 87600h
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
  labels: {{- include "etcd.labels" . | nindent 4 }}
spec:
  ca: { secretName: {{ $name }}-ca }
{{- end }}
{{- end }}
