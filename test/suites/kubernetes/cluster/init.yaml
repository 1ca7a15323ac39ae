apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
bootstrapTokens:
  - token: '@TOKEN@'
certificateKey: '@CERTIFICATE_KEY@'
localAPIEndpoint:
  advertiseAddress: 10.77.0.1
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  taints: []
# The preflight checks expect systemd, and node-init.sh runs kube-proxy.
skipPhases: [preflight, addon/kube-proxy]
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: '@VERSION@'
controlPlaneEndpoint: 10.77.0.1:6443
networking:
  serviceSubnet: 10.96.0.0/16
dns:
  imageRepository: example.test
  imageTag: v1
etcd:
  local:
    imageRepository: example.test/ours
    imageTag: 3.7.0
    extraArgs:
      - name: enable-v2
        value: 'false'
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
resolvConf: /etc/resolv.conf
volumePluginDir: /var/lib/kubelet/plugins-of-volumes
# Accept the machine as it is.
failCgroupV1: false
failSwapOn: false
makeIPTablesUtilChains: false
maxOpenFiles: @OPEN_FILES@
oomScoreAdj: 0
# A deleted image cannot be pulled again, and other programs share the disk.
imageGCHighThresholdPercent: 100
evictionHard:
  imagefs.available: 0%
  nodefs.available: 0%
  nodefs.inodesFree: 0%
