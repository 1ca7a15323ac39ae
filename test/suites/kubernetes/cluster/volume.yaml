---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: '@NAME@'
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  capacity:
    storage: 8Gi
  local:
    path: /var/lib/volumes/@NAME@
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions:
            - { key: kubernetes.io/hostname, operator: In, values: [n@NODE@] }
