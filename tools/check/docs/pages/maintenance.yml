page: docs/operate/maintenance.md
runbook: true
retry: [alarm list, put probe, journalctl]
steps:
  # Exceed the quota.
  - before: alarm list
    hosts: m1
    run: |
      echo ETCD_QUOTA_BACKEND_BYTES=3MiB >> /etc/default/etcd
      systemctl restart etcd
      until etcdctl alarm list | grep NOSPACE; do
        head -c 750000 /dev/urandom | base64 | etcdctl put /old/blob || true
      done

  # Fill the disk.
  - before: journalctl
    hosts: m3
    run: mount -o remount,size=300m /var/lib; cat /dev/zero > /var/lib/etcd/old-1 || true
