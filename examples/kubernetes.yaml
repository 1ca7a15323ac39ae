# Three members with a volume each: kubectl apply -f examples/kubernetes.yaml (your nodes must be able to pull the image).
# Clients connect to http://etcd-client:2379. A member that loses its volume rejoins automatically. To add members, run
# `kubectl scale statefulset etcd --replicas=5`. For TLS, see kubernetes-tls.yaml.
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
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=http://$(POD).etcd:2379
            - --initial-advertise-peer-urls=http://$(POD).etcd:2380
            # These members bootstrap the cluster if there is none. A member without data joins it. Once the cluster runs,
            # add --initial-cluster-state=existing: then no loss of volumes can lead to a second bootstrap.
            - --initial-cluster=etcd-0=http://etcd-0.etcd:2380,etcd-1=http://etcd-1.etcd:2380,etcd-2=http://etcd-2.etcd:2380
            - --join=http://etcd-0.etcd:2380,http://etcd-1.etcd:2380,http://etcd-2.etcd:2380,http://etcd-client:2379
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
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
