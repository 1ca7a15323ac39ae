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
  - after: member list
    hosts: m3
    retry: true
    run: etcdctl get greeting | grep hello
