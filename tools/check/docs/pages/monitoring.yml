page: docs/operate/monitoring.md
server: bin/etcd --data-dir monitoring.etcd
