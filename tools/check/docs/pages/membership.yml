page: docs/operate/membership.md
runbook: true
retry: [endpoint health, member list, member leave]
steps:
  - before: endpoint health
    hosts: m1
    retry: true
    run: etcdctl put greeting hello
  - before: endpoint health
    hosts: m3
    run: systemctl kill -s KILL etcd; rm -r /var/lib/etcd/default/member/wal
  - after: member list
    hosts: m3
    retry: true
    run: etcdctl get greeting | grep hello
