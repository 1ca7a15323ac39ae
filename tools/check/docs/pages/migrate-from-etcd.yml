page: docs/operate/migrate-from-etcd.md
runbook: true
retry: [endpoint health, /version]
steps:
  # Replace the cluster with one of Debian's etcd.
  - before: before-migration.db
    hosts: each member
    run: |
      systemctl stop etcd
      rm -r /var/lib/etcd/default /usr/local/bin/etcd*
      sed -i '/STATE\|JOIN\|BACKUP/d' /etc/default/etcd
  - before: before-migration.db
    hosts: each member
    run: systemctl start --no-block etcd
  - after: before-migration.db
    hosts: m1
    retry: true
    run: etcdctl put greeting hello

  # Migrate the remaining hosts.
  - after: imported the etcd database
    hosts: m2 and m3
    run: |
      systemctl stop etcd
      apt install ./etcd-server-node_*.deb
      until etcdctl endpoint health --cluster; do sleep 1; done
  - after: imported the etcd database
    hosts: m1
    retry: true
    run: etcdctl downgrade validate 3.6

  # Continue down to Debian's version.
  - after: /version
    hosts: m1
    retry: true
    run: |
      etcdctl downgrade enable 3.5 || true
      curl -s --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://m1:2379/version | grep cluster.:.3.5
  - after: /version
    hosts: m1
    retry: true
    run: |
      etcdctl downgrade enable 3.4 || true
      curl -s --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://m1:2379/version | grep cluster.:.3.4

  - section: Export a member
    after: endpoint health
    hosts: m1
    retry: true
    run: etcdctl get greeting | grep hello; etcdctl endpoint status | grep ' 3\.4\.'
