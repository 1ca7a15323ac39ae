{{- /*
Restores the first member as a cluster of one, before any member starts. The others then join it. The members never see the
source, so a member that loses its volume later cannot restore the old state again.
*/}}
{{- if and .Release.IsInstall (include "etcd.restores" .) }}
{{- $name := include "etcd.name" . }}
{{- $restore := .Values.restore }}
{{- $peerUrl := printf "%s://%s-0.%s:2380" (include "etcd.scheme" .) $name (include "etcd.domain" .) -}}
# The StatefulSet finds this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  labels: { {{ include "etcd.selector" . }} }
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
    # The default policy would delete an existing claim of this name.
    helm.sh/hook-delete-policy: hook-failed
spec: {{- include "etcd.claimSpec" .Values.persistence | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore
  labels: {{- include "etcd.hookLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "etcd.hookLabels" . | nindent 8 }}
    spec:
      {{- include "etcd.hookPodSettings" . | nindent 6 }}
      containers:
        - name: restore
          {{- include "etcd.containerSettings" . | nindent 10 }}
          command: [etcdutl, snapshot, restore]
          args:
            {{- if $restore.s3.bucket }}
            - {{ include "etcd.s3Url" (list $restore.s3 $restore.path) | quote }}
            {{- else }}
            - {{ printf "/backup/%s" $restore.path | quote }}
            {{- end }}
            - --data-dir=/data/etcd
            - --name={{ $name }}-0
            - --initial-cluster={{ $name }}-0={{ $peerUrl }}
            - --initial-advertise-peer-urls={{ $peerUrl }}
            # Gives the cluster an id that no other cluster has.
            - --initial-cluster-token=$(POD_UID)
            {{- if $restore.identitySecretName }}
            - --identity-file=/identity/identity
            {{- end }}
            {{- with $restore.toTime }}
            - {{ printf "--to-time=%s" . | quote }}
            {{- end }}
            {{- with $restore.toRevision }}
            - --to-revision={{ int64 . }}
            {{- end }}
            {{- if not (kindIs "invalid" $restore.bumpRevision) }}
            - --bump-revision={{ int64 $restore.bumpRevision }}
            {{- end }}
            {{- if $restore.bumpRevision }}
            - --mark-compacted
            {{- end }}
          {{- with and $restore.s3.bucket $restore.s3.secretName }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          env:
            {{- include "etcd.namespaceEnv" . | nindent 12 }}
            - name: POD_UID
              valueFrom:
                fieldRef: { fieldPath: metadata.uid }
          terminationMessagePolicy: FallbackToLogsOnError
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if $restore.existingClaim }}
            - { name: backup, mountPath: /backup }
            {{- end }}
            {{- if $restore.identitySecretName }}
            - { name: identity, mountPath: /identity, readOnly: true }
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-{{ $name }}-0 }
        - name: tmp
          emptyDir: {}
        {{- with $restore.existingClaim }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ quote . }} }
        {{- end }}
        {{- with $restore.identitySecretName }}
        - name: identity
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
{{- end }}
