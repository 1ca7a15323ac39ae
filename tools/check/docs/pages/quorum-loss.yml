page: docs/operate/quorum-loss.md
runbook: true
retry: [endpoint health, member list]
steps:
  - before: systemctl disable
    hosts: m1
    retry: true
    run: etcdctl put greeting hello
  - before: systemctl disable
    hosts: m2 and m3
    run: systemctl kill -s KILL etcd; rm -r /var/lib/etcd/default/member/wal
  # The page links to these commands.
  - before: chown -R
    hosts: each member
    run: |
      mkdir -p /var/backups/etcd/old
      find /var/backups/etcd/ -maxdepth 1 -name 'etcd-*' -exec mv -t /var/backups/etcd/old {} +
  - after: member list
    hosts: m3
    retry: true
    run: etcdctl get greeting | grep hello
