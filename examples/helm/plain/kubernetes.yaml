# The values from which examples/kubernetes.yaml is rendered. It must work without Helm's hooks and in any namespace.
removeMembersOnScaleDown: false
# After `kubectl scale`, the only member with data may be one that is not an initial member.
extraJoinUrls: ['http://etcd-client:2379']
auth:
  jwt: { enabled: false }
