page: docs/operate/tenants.md
server: bin/etcd --data-dir tenants.etcd
