# Applied after kubernetes.yaml to render examples/kubernetes-tls.yaml.
extraJoinUrls: ['https://etcd-client:2379']
tls: { enabled: true, secretName: etcd-tls }
