{{- $name := include "etcd.name" . }}
{{- $scheme := include "etcd.scheme" . }}
{{- $domain := include "etcd.domain" . }}
{{- $tls := .Values.tls }}
{{- $auth := .Values.auth }}
{{- $backup := .Values.backup }}
{{- $backupTarget := include "etcd.backupTarget" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{- include "etcd.labels" . | nindent 4 }}
spec:
  serviceName: {{ quote $name }}
  replicas: {{ int .Values.replicas }}
  # The initial members must start together to bootstrap the cluster.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { {{ include "etcd.selector" . }} }
  template:
    metadata:
      labels:
        {{- include "etcd.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "etcd.podSettings" . | nindent 6 }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if or .Values.nodeAffinity (ne .Values.antiAffinity.type "none") }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- if eq .Values.antiAffinity.type "preferred" }}
        podAntiAffinity:
          # Spread the members across nodes, so that a node failure affects only one.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ quote .Values.antiAffinity.topologyKey }}
                labelSelector:
                  matchLabels: { {{ include "etcd.selector" . }} }
        {{- else if eq .Values.antiAffinity.type "required" }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ quote .Values.antiAffinity.topologyKey }}
              labelSelector:
                matchLabels: { {{ include "etcd.selector" . }} }
        {{- end }}
      {{- end }}
      containers:
        - name: etcd
          {{- include "etcd.containerSettings" . | nindent 10 }}
          {{- if .Values.removeMembersOnScaleDown }}
          command:
            - sh
            - -c
            - | {{- .Files.Get "files/start-member.sh" | trim | nindent 14 }}
            - start-member
          {{- end }}
          args:
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls={{ $scheme }}://$(POD).{{ $domain }}:2379
            - --initial-advertise-peer-urls={{ $scheme }}://$(POD).{{ $domain }}:2380
            - --auto-compaction-mode={{ .Values.autoCompaction.mode }}
            {{- $retention := .Values.autoCompaction.retention }}
            - --auto-compaction-retention={{ kindIs "string" $retention | ternary $retention (int64 $retention) }}
            {{- if $tls.enabled }}
            {{- $peer := empty $tls.peerSecretName | ternary "/tls" "/peer-tls" }}
            - --cert-file=/tls/tls.crt
            - --key-file=/tls/tls.key
            {{- if $tls.clientCertAuth }}
            - --trusted-ca-file=/tls/ca.crt
            - --client-cert-auth
            {{- end }}
            - --peer-cert-file={{ $peer }}/tls.crt
            - --peer-key-file={{ $peer }}/tls.key
            - --peer-trusted-ca-file={{ $peer }}/ca.crt
            - --peer-client-cert-auth
            # A peer is identified by the names in its certificate. Its address proves nothing, because DNS lags behind new pods.
            - --peer-cert-allowed-hostname={{ $name }}-0.{{ $domain }},{{ $name }}-0.{{ $name }}
            - --peer-skip-client-san-verification
            {{- end }}
            {{- if $auth.jwt.enabled }}
            - --auth-token=jwt,sign-method=HS256,priv-key=/jwt/key,ttl={{ $auth.jwt.ttl }}
            {{- end }}
            {{- if $auth.secretName }}
            - --enable-v2=false
            - --join-user=root
            {{- end }}
            {{- if $backup.enabled }}
            - {{ eq $backupTarget "s3" | ternary (include "etcd.s3Url" (list $backup.s3 "$(POD)")) "/backup/$(POD)" | printf "--backup-dir=%s" | quote }}
            - --backup-interval={{ $backup.interval }}
            - --backup-retention={{ int64 $backup.retention }}
            - --backup-log-interval={{ $backup.logInterval }}
            {{- with $backup.compression }}
            - --backup-compression={{ . }}
            {{- end }}
            {{- with $backup.encryptionRecipients }}
            - --backup-encryption-recipients={{ join "," . }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          {{- $s3Secret := and (eq $backupTarget "s3") $backup.s3.secretName }}
          {{- if or .Values.removeMembersOnScaleDown $s3Secret }}
          envFrom:
            {{- if .Values.removeMembersOnScaleDown }}
            - configMapRef: { name: {{ $name }}-members }
            - configMapRef: { name: {{ $name }}-scaling, optional: true }
            {{- end }}
            {{- with $s3Secret }}
            - secretRef: { name: {{ quote . }} }
            {{- end }}
          {{- end }}
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            {{- include "etcd.namespaceEnv" . | nindent 12 }}
            {{- if .Values.removeMembersOnScaleDown }}
            - { name: FIRST_MEMBER_URL, value: "{{ $scheme }}://{{ $name }}-0.{{ $domain }}:2379" }
            - { name: REJOIN_DELAY_SECONDS, value: "150" }
            - { name: REJOIN_NOTICE_SECONDS, value: "30" }
            {{- else }}
            # These members bootstrap the cluster if there is none. A member without data joins it. Once the cluster runs,
            # add --initial-cluster-state=existing: then no loss of volumes can lead to a second bootstrap.
            {{- range $variable, $value := include "etcd.memberSettings" (list . $domain) | fromYaml }}
            - name: {{ $variable }}
              value: {{ quote $value }}
            {{- end }}
            {{- end }}
            {{- if $auth.secretName }}
            {{- range list "ETCD_ROOT_PASSWORD" "ETCD_JOIN_PASSWORD" }}
            - name: {{ . }}
              valueFrom:
                secretKeyRef: { name: {{ quote $auth.secretName }}, key: {{ quote $auth.passwordKey }} }
            {{- end }}
            {{- end }}
            {{- with include "etcd.etcdctlEnv" . }}
            # For `kubectl exec POD -- etcdctl`.
            {{- trim . | nindent 12 }}
            {{- end }}
            {{- if $tls.enabled }}
            - { name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379" }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          # While it waits for its peers, a member passes /livez on the metrics port. It exits after ten minutes of waiting.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 5
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 15
            failureThreshold: 8
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            timeoutSeconds: 15
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if $tls.enabled }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            {{- if $tls.peerSecretName }}
            - { name: peer-tls, mountPath: /peer-tls, readOnly: true }
            {{- end }}
            {{- if $auth.jwt.enabled }}
            - { name: jwt, mountPath: /jwt, readOnly: true }
            {{- end }}
            {{- if has $backupTarget (list "own" "shared") }}
            - { name: backup, mountPath: /backup }
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- if $tls.enabled }}
        - name: tls
          secret: { secretName: {{ include "etcd.tlsSecret" . | quote }}, defaultMode: 0440 }
        {{- end }}
        {{- with $tls.peerSecretName }}
        - name: peer-tls
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
        {{- if $auth.jwt.enabled }}
        - name: jwt
          secret: { secretName: {{ $auth.jwt.secretName | default (printf "%s-jwt" $name) | quote }}, defaultMode: 0440 }
        {{- end }}
        {{- if eq $backupTarget "shared" }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ quote $backup.volume.existingClaim }} }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "etcd.claimSpec" .Values.persistence | nindent 8 }}
    {{- if eq $backupTarget "own" }}
    - metadata:
        name: backup
      spec: {{- include "etcd.claimSpec" $backup.volume | nindent 8 }}
    {{- end }}
