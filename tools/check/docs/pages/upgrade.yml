page: docs/operate/upgrade.md
runbook: true
retry: [endpoint health, endpoint hashkv]
steps:
  # The older release is this one again.
  - after: downgrade-format
    hosts: m1
    run: systemctl start etcd
