apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
discovery:
  bootstrapToken:
    apiServerEndpoint: 10.77.0.1:6443
    token: '@TOKEN@'
    unsafeSkipCAVerification: true
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  taints: []
# For a worker node, cluster.sh removes the rest.
controlPlane:
  certificateKey: '@CERTIFICATE_KEY@'
  localAPIEndpoint:
    advertiseAddress: 10.77.0.@NODE@
