#!/usr/bin/env bash
# Builds etcd's own integration tests of clientv3 so that they run against any program with etcd's flags, which
# ETCD_PROGRAM names. They come as a Go module; test/suites/external/clientv3-tests has stand-ins for the packages that start servers
# within the tests. Needs Go. Usage: test/suites/external/clientv3-tests.sh FOLDER, then in FOLDER/clientv3-tests/integration/clientv3
# or a folder below it: ETCD_PROGRAM=/usr/bin/etcd ./run -test.v
set -euo pipefail
readonly VERSION=v3.6.14
readonly FOLDER=$(mkdir -p "$1" && cd "$1" && pwd)
readonly OURS=$(cd "$(dirname "$0")/clientv3-tests" && pwd)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
readonly SOURCE=$(cd "$work" && go mod download -json "go.etcd.io/etcd/tests/v3@$VERSION" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
readonly CLIENTV3=integration/clientv3

cp -r "$OURS/framework" "$OURS/integration" "$work/"
mkdir -p "$work/$CLIENTV3/experimental" "$work/$CLIENTV3/lease"
cp -r "$SOURCE/fixtures" "$work/"
for package in concurrency connectivity naming experimental/recipes; do
  cp -r "$SOURCE/$CLIENTV3/$package" "$work/$CLIENTV3/$package"
done
cp "$SOURCE/$CLIENTV3/lease/"{main_test,leasing_test}.go "$work/$CLIENTV3/lease/"
cp "$SOURCE/$CLIENTV3/"{doc,util,main_test,mirror_test,namespace_test,watch_test,watch_fragment_test}.go "$work/$CLIENTV3/"
chmod -R u+w "$work"

cd "$work"
# The one package of the server that the tests import gets a stand-in module, so that the server is not built.
mkdir -p server/etcdserver/api
cp -r "$OURS/v3rpc" server/etcdserver/api/v3rpc
(cd server && go mod init go.etcd.io/etcd/server/v3)
go mod init go.etcd.io/etcd/tests/v3
go mod edit -replace go.etcd.io/etcd/server/v3=./server -require "go.etcd.io/etcd/server/v3@$VERSION"
go get "go.etcd.io/etcd/client/v3@$VERSION" "go.etcd.io/etcd/pkg/v3@$VERSION"
go mod tidy
# The tests find their certificates relative to the working directory.
readonly TARGET="$FOLDER/clientv3-tests"
rm -rf "$TARGET"
mkdir -p "$TARGET/integration"
cp -r fixtures "$TARGET/"
cp -r "$SOURCE/integration/fixtures-expired" "$TARGET/integration/"
chmod -R u+w "$TARGET"
for package in . concurrency connectivity experimental/recipes lease naming; do
  mkdir -p "$TARGET/$CLIENTV3/$package"
  go test -c -o "$TARGET/$CLIENTV3/$package/run" "./$CLIENTV3/$package"
done
