{{- define "etcd.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* A StatefulSet's selector is immutable. Changing this one would break every upgrade. */}}
{{- define "etcd.selector" -}}
app: {{ include "etcd.name" . | quote }}
{{- end }}

{{- define "etcd.labels" -}}
{{ include "etcd.selector" . }}
app.kubernetes.io/name: etcd-server
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Labels of the pods of hooks. The members' selector must not match them. */}}
{{- define "etcd.hookLabels" -}}
app: {{ printf "%s-hook" (include "etcd.name" .) | quote }}
{{- end }}

{{- define "etcd.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{/* The domain of the members. It resolves from every namespace, whatever the cluster domain is. */}}
{{- define "etcd.domain" -}}
{{ include "etcd.name" . }}.$(NAMESPACE).svc
{{- end }}

{{- define "etcd.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "etcd.name" .)) }}
{{- end }}

{{/* Not empty if the release starts from a backup. */}}
{{- define "etcd.restores" -}}
{{ or .Values.restore.existingClaim .Values.restore.s3.bucket }}
{{- end }}

{{/* Where backups go: s3, shared (one claim), own (a claim per member), or nothing. */}}
{{- define "etcd.backupTarget" -}}
{{- with .Values.backup }}
{{- if not .enabled }}{{ else if .s3.bucket }}s3{{ else if .volume.existingClaim }}shared{{ else }}own{{ end }}
{{- end }}
{{- end }}

{{/* An S3 location. Takes a list of the s3 values and a path. */}}
{{- define "etcd.s3Url" -}}
{{- $s3 := first . }}
{{- $query := list }}
{{- with $s3.endpoint }}{{ $query = append $query (printf "endpoint=%s" .) }}{{ end }}
{{- with $s3.region }}{{ $query = append $query (printf "region=%s" .) }}{{ end -}}
s3://{{ list $s3.bucket (trimAll "/" $s3.prefix) (last .) | compact | join "/" }}{{ with $query }}?{{ join "&" . }}{{ end }}
{{- end }}

{{/* The specification of a claim. Takes values with size and storageClass. */}}
{{- define "etcd.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ quote .size }} }
{{- end }}

{{/* The settings that all pods share, except for their affinity. */}}
{{- define "etcd.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key := list "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "etcd.hookPodSettings" -}}
restartPolicy: Never
{{ include "etcd.podSettings" . }}
{{- with .Values.nodeAffinity }}
affinity:
  nodeAffinity: {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}

{{- define "etcd.containerSettings" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "etcd.namespaceEnv" -}}
- name: NAMESPACE
  valueFrom:
    fieldRef: { fieldPath: metadata.namespace }
{{- end }}

{{/* Credentials for etcdctl. A hook sets `optional`, because it runs before the Secrets of its upgrade exist. */}}
{{- define "etcd.etcdctlEnv" -}}
{{- if .Values.tls.enabled }}
- { name: ETCDCTL_CACERT, value: /tls/ca.crt }
- { name: ETCDCTL_CERT, value: /tls/tls.crt }
- { name: ETCDCTL_KEY, value: /tls/tls.key }
{{- end }}
{{- with .Values.auth.secretName }}
- { name: ETCDCTL_USER, value: root }
- name: ETCDCTL_PASSWORD
  valueFrom:
    secretKeyRef: { name: {{ quote . }}, key: {{ quote $.Values.auth.passwordKey }}{{ if $.optional }}, optional: true{{ end }} }
{{- end }}
{{- end }}

{{/* The containers and volumes of a pod that runs a script with etcdctl. Takes `root`, `script` and `env`. */}}
{{- define "etcd.etcdctlPod" -}}
containers:
  - name: etcdctl
    {{- include "etcd.containerSettings" .root | nindent 4 }}
    command:
      - bash
      - -c
      - | {{- .root.Files.Get .script | trim | nindent 8 }}
    env:
      {{- include "etcd.namespaceEnv" . | nindent 6 }}
      {{- toYaml .env | nindent 6 }}
      {{- with include "etcd.etcdctlEnv" (dict "Values" .root.Values "optional" true) }}
      {{- trim . | nindent 6 }}
      {{- end }}
    {{- with .root.Values.hookResources }}
    resources: {{- toYaml . | nindent 6 }}
    {{- else }}
    {{- /* A ResourceQuota on CPU limits rejects every pod that has none. */}}
    resources:
      requests: { cpu: 50m, memory: 128Mi }
      limits: { memory: 256Mi{{ if ((.root.Values.resources).limits).cpu }}, cpu: 500m{{ end }} }
    {{- end }}
    {{- if .root.Values.tls.enabled }}
    volumeMounts:
      - { name: tls, mountPath: /tls, readOnly: true }
volumes:
  - name: tls
    secret: { secretName: {{ include "etcd.tlsSecret" .root | quote }}, defaultMode: 0440, optional: true }
    {{- end }}
{{- end }}

{{/* The variables that list the members. Takes a list of the root context and the domain of the members. */}}
{{- define "etcd.memberSettings" -}}
{{- $root := first . }}
{{- $name := include "etcd.name" $root }}
{{- $urls := list }}
{{- $members := list }}
{{- range $ordinal := until (int $root.Values.replicas) }}
{{- $url := printf "%s://%s-%d.%s:2380" (include "etcd.scheme" $root) $name $ordinal (last $) }}
{{- $urls = append $urls $url }}
{{- $members = append $members (printf "%s-%d=%s" $name $ordinal $url) }}
{{- end -}}
ETCD_INITIAL_CLUSTER: {{ join "," $members | quote }}
{{- /* --join rejects an explicit `new`. */}}
{{- if or (include "etcd.restores" $root) (eq $root.Values.initialClusterState "existing") }}
ETCD_INITIAL_CLUSTER_STATE: existing
{{- end }}
ETCD_JOIN: {{ concat $urls $root.Values.extraJoinUrls | join "," | quote }}
{{- end }}
