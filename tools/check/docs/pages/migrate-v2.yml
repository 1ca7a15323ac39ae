page: docs/develop/migrate-v2.md
server: bin/etcd --data-dir migrate.etcd
