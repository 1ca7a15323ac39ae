# Like kubernetes.yaml, with mTLS on both ports. Clients connect to https://etcd-client:2379 with a certificate signed by the CA.
# The secret `etcd-tls` contains ca.crt, tls.crt and tls.key. All members share the certificate, which needs serverAuth, clientAuth
# and the names etcd-0.etcd to etcd-4.etcd, etcd-client and localhost. Issue it with cert-manager, or see docs/operate/tls.md.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels: { app: etcd }
spec:
  # Headless service for peers: each pod gets a DNS name, even before it is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: etcd }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
---
apiVersion: v1
kind: Service
metadata:
  name: etcd-client
  labels: { app: etcd }
spec:
  # Service for clients: routes only to members that are ready.
  selector: { app: etcd }
  ports:
    - { name: client, port: 2379 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
spec:
  # Node drains evict one member at a time.
  maxUnavailable: 1
  selector:
    matchLabels: { app: etcd }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  labels: { app: etcd }
spec:
  serviceName: etcd
  replicas: 3
  # The initial members must start together to bootstrap the cluster.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: etcd }
  template:
    metadata:
      labels: { app: etcd }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Spread the members across nodes, so that a node failure affects only one.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: etcd }
      containers:
        - name: etcd
          image: etcd-server:0.9.0
          args:
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=https://$(POD).etcd:2379
            - --initial-advertise-peer-urls=https://$(POD).etcd:2380
            # These members bootstrap the cluster if there is none. A member without data joins it. Once the cluster runs,
            # add --initial-cluster-state=existing: then no loss of volumes can lead to a second bootstrap.
            - --initial-cluster=etcd-0=https://etcd-0.etcd:2380,etcd-1=https://etcd-1.etcd:2380,etcd-2=https://etcd-2.etcd:2380
            - --join=https://etcd-0.etcd:2380,https://etcd-1.etcd:2380,https://etcd-2.etcd:2380,https://etcd-client:2379
            - --cert-file=/tls/tls.crt
            - --key-file=/tls/tls.key
            - --trusted-ca-file=/tls/ca.crt
            - --client-cert-auth
            - --peer-cert-file=/tls/tls.crt
            - --peer-key-file=/tls/tls.key
            - --peer-trusted-ca-file=/tls/ca.crt
            - --peer-client-cert-auth
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=1h
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: 200m, memory: 512Mi }
            limits: { memory: 1Gi }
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
          secret: { secretName: etcd-tls, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
