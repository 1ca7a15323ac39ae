page: docs/operate/authentication.md
server: bin/etcd --data-dir users.etcd
