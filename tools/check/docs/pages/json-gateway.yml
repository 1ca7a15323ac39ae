page: docs/reference/json-gateway.md
server: bin/etcd --data-dir gateway.etcd
