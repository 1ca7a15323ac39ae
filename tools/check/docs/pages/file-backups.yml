page: docs/operate/file-backups.md
runbook: true
retry: [member list]
steps:
  - before: tar -czf
    hosts: m1
    retry: true
    run: etcdctl put greeting archived
  - after: tar -czf
    hosts: m2
    retry: true
    run: etcdctl put greeting later
  - after: member list
    hosts: m3
    retry: true
    run: etcdctl get greeting | grep archived
