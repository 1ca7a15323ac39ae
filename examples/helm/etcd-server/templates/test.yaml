{{- $name := include "etcd.name" . }}
{{- $env := list
  (dict "name" "REPLICAS" "value" (int .Values.replicas | toString))
  (dict "name" "ETCDCTL_ENDPOINTS" "value" (printf "%s://%s-client.$(NAMESPACE).svc:2379" (include "etcd.scheme" .) $name)) -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels: {{- include "etcd.hookLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
spec:
  {{- include "etcd.hookPodSettings" . | nindent 2 }}
  {{- include "etcd.etcdctlPod" (dict "root" . "script" "files/test-cluster.sh" "env" $env) | nindent 2 }}
