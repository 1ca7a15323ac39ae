# Generated from the Helm chart in examples/helm. To update:
# UPDATE_GOLDEN=1 npx vitest run --project interop test/suites/interop/operations/helm-chart.test.ts
#
# Three members with a volume each. Your nodes must be able to pull the image. See docs/operate/kubernetes.md.
# Clients connect to https://etcd-client:2379 with a certificate signed by the CA. The Secret etcd-tls contains ca.crt, tls.crt
# and tls.key. The certificate needs serverAuth, clientAuth and the names localhost, etcd-client and *.etcd.NAMESPACE.svc.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "etcd"
  labels:
    app: "etcd"
    app.kubernetes.io/name: etcd-server
    app.kubernetes.io/instance: "etcd"
spec:
  # Node drains evict one member at a time.
  maxUnavailable: 1
  selector:
    matchLabels: { app: "etcd" }
---
apiVersion: v1
kind: Service
metadata:
  name: "etcd"
  labels:
    app: "etcd"
    app.kubernetes.io/name: etcd-server
    app.kubernetes.io/instance: "etcd"
    app.kubernetes.io/component: members
spec:
  # Headless service for peers: each pod gets a DNS name, even before it is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: "etcd" }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: v1
kind: Service
metadata:
  name: etcd-client
  labels:
    app: "etcd"
    app.kubernetes.io/name: etcd-server
    app.kubernetes.io/instance: "etcd"
spec:
  # Service for clients: routes only to members that are ready.
  type: ClusterIP
  selector: { app: "etcd" }
  ports:
    - { name: client, port: 2379 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "etcd"
  labels:
    app: "etcd"
    app.kubernetes.io/name: etcd-server
    app.kubernetes.io/instance: "etcd"
spec:
  serviceName: "etcd"
  replicas: 3
  # The initial members must start together to bootstrap the cluster.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: "etcd" }
  template:
    metadata:
      labels:
        app: "etcd"
        app.kubernetes.io/name: etcd-server
        app.kubernetes.io/instance: "etcd"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Spread the members across nodes, so that a node failure affects only one.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: "kubernetes.io/hostname"
                labelSelector:
                  matchLabels: { app: "etcd" }
      containers:
        - name: etcd
          image: "etcd-server:2.0.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          args:
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=https://$(POD).etcd.$(NAMESPACE).svc:2379
            - --initial-advertise-peer-urls=https://$(POD).etcd.$(NAMESPACE).svc:2380
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=1h
            - --cert-file=/tls/tls.crt
            - --key-file=/tls/tls.key
            - --trusted-ca-file=/tls/ca.crt
            - --client-cert-auth
            - --peer-cert-file=/tls/tls.crt
            - --peer-key-file=/tls/tls.key
            - --peer-trusted-ca-file=/tls/ca.crt
            - --peer-client-cert-auth
            # A peer is identified by the names in its certificate. Its address proves nothing, because DNS lags behind new pods.
            - --peer-cert-allowed-hostname=etcd-0.etcd.$(NAMESPACE).svc,etcd-0.etcd
            - --peer-skip-client-san-verification
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            # These members bootstrap the cluster if there is none. A member without data joins it. Once the cluster runs,
            # add --initial-cluster-state=existing: then no loss of volumes can lead to a second bootstrap.
            - name: ETCD_INITIAL_CLUSTER
              value: "etcd-0=https://etcd-0.etcd.$(NAMESPACE).svc:2380,etcd-1=https://etcd-1.etcd.$(NAMESPACE).svc:2380,etcd-2=https://etcd-2.etcd.$(NAMESPACE).svc:2380"
            - name: ETCD_JOIN
              value: "https://etcd-0.etcd.$(NAMESPACE).svc:2380,https://etcd-1.etcd.$(NAMESPACE).svc:2380,https://etcd-2.etcd.$(NAMESPACE).svc:2380,https://etcd-client:2379"
            # For `kubectl exec POD -- etcdctl`.
            - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /tls/tls.key }
            - { name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379" }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 200m
              memory: 512Mi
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
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: tmp
          emptyDir: {}
        - name: tls
          secret: { secretName: "etcd-tls", defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: "8Gi" }
