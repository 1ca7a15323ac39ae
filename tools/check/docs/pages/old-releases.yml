page: docs/reference/old-releases.md
runbook: true
steps:
  # The older release is this one again.
  - after: downgrade-format
    hosts: m1
    run: systemctl start etcd
  - after: downgrade-format
    hosts: m1
    run: etcdctl endpoint health --cluster
    retry: true
