page: docs/operate/backup-restore.md
runbook: true
retry: [--verify, endpoint health]
steps:
  - before: --verify
    hosts: m1
    run: |
      echo ETCD_BACKUP_INTERVAL=2s >> /etc/default/etcd
      echo ETCD_BACKUP_RETENTION=100 >> /etc/default/etcd
      systemctl restart etcd
  - before: --verify
    hosts: m1
    retry: true
    run: etcdctl put /app/price 10 && ls /var/backups/etcd/*.db

  # A bad write, and a restore to the second before it. m2 is like a rebuilt host, and only m3 keeps its data directory.
  - before: systemctl stop etcd
    hosts: m1
    run: |
      sleep 1; echo TARGET=--to-time=$(date -u +%Y-%m-%dT%H:%M:%SZ) > target.sh
      etcdctl put /app/price 0
      scp target.sh admin:/etc/profile.d/
  - after: systemctl stop etcd
    hosts: m1 and m2
    run: rm -r /var/lib/etcd/default
  - after: systemctl stop etcd
    hosts: m2
    run: rm -f /var/backups/etcd/*
  - after: systemctl stop etcd
    hosts: admin
    run: ln -s /usr/local/checkout/bin/etcdutl /usr/local/bin/
  - after: endpoint health
    hosts: m1
    retry: true
    run: etcdctl get /app/price --print-value-only
    prints: '10'

  # A deletion, and the recovery of its keys.
  - before: --prefix --since 1h
    hosts: m1
    run: |
      etcdctl put /app/price 11
      etcdctl del /app/ --prefix
      etcdctl get x -w fields | awk '/"Revision"/ { print "REV=" $3 }' > /etc/profile.d/rev.sh
  - after: --dry-run
    hosts: m1
    run: etcdctl get /app/price --print-value-only
    prints: '11'
