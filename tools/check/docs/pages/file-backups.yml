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
  # The page links to these commands.
  - before: old-$(date
    hosts: each member
    run: |
      mkdir -p /var/backups/etcd/old
      find /var/backups/etcd/ -maxdepth 1 -name 'etcd-*' -exec mv -t /var/backups/etcd/old {} +
  - after: member list
    hosts: m3
    retry: true
    run: etcdctl get greeting | grep archived
