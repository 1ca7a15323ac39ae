page: docs/reference/v2-api.md
server: bin/etcd --data-dir v2.etcd
