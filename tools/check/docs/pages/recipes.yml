page: docs/develop/recipes.md
server: bin/etcd --data-dir recipes.etcd
