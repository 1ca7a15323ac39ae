apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: local
  annotations:
    storageclass.kubernetes.io/is-default-class: 'true'
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
---
# Replaces kubeadm's configuration, which forwards to another server. Names outside the cluster do not exist.
apiVersion: v1
kind: ConfigMap
metadata:
  name: coredns
  namespace: kube-system
data:
  Corefile: |
    cluster.local in-addr.arpa {
      errors
      ready
      kubernetes {
        pods insecure
        ttl 30
      }
    }
    . {
      health
      template ANY ANY {
        rcode NXDOMAIN
      }
    }
