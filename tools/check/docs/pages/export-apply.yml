page: docs/operate/export-apply.md
server: bin/etcd --data-dir export-apply.etcd
