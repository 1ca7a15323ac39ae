page: docs/operate/diverged-cluster.md
runbook: true
retry: [endpoint hashkv]
steps:
  # The majority imports a wrong value, and the good member would fail its next start.
  - before: snapshot save
    hosts: m1
    retry: true
    run: etcdctl put greeting right-value
  - before: snapshot save
    hosts: m2 and m3
    run: |
      until etcdctl get greeting | grep right-value; do sleep 1; done
      systemctl stop etcd
      cd /var/lib/etcd
      etcdutl export default --to exported
      LC_ALL=C sed -i s/right-value/wrong-value/g exported/member/snap/db
      rm -r default; mv exported default; chown -R etcd:etcd default
      systemctl start etcd
  - before: snapshot save
    hosts: each member
    run: echo ETCD_FEATURE_GATES=InitialCorruptCheck=true >> /etc/default/etcd
  - before: snapshot save
    hosts: m1
    retry: true
    run: etcdctl doctor || [ $? = 6 ]
    prints: 'BROKEN  cluster: Members have diverged… on m2 and m3…'
  - block: diff -au
    prints: |
      -right-value
      +wrong-value

  # The page links to these commands.
  - before: chown -R
    hosts: each member
    run: |
      mkdir -p /var/backups/etcd/old
      find /var/backups/etcd/ -maxdepth 1 -name 'etcd-*' -exec mv -t /var/backups/etcd/old {} +

  # Every member has the right value, and the discarded one is still on disk.
  - after: endpoint hashkv
    hosts: each member
    retry: true
    run: etcdctl get greeting
    prints: right-value
  - after: endpoint hashkv
    hosts: m2
    run: grep -rq wrong-value /var/lib/etcd/old-*
