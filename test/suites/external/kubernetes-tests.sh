#!/usr/bin/env bash
# Builds the tests with which Kubernetes checks its storage, so that they run against any program with etcd's flags, which
# ETCD_PROGRAM names. They come as a Go module; test/suites/external/kubernetes-tests has stand-ins for the packages that start etcd within the
# tests. Needs Go. Usage: test/suites/external/kubernetes-tests.sh FOLDER, then in FOLDER/kubernetes-tests/etcd3 or its sibling
# factory: ETCD_PROGRAM=/usr/bin/etcd ./run -test.v
set -euo pipefail
# Kubernetes 1.37.
readonly VERSION=v0.37.2
readonly TARGET=$(mkdir -p "$1" && cd "$1" && pwd)/kubernetes-tests
readonly OURS=$(cd "$(dirname "$0")/kubernetes-tests" && pwd)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
readonly SOURCE=$(cd "$work" && go mod download -json "k8s.io/apiserver@$VERSION" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
cp -r "$SOURCE" "$work/apiserver"
chmod -R u+w "$work/apiserver"
cd "$work/apiserver"
cp "$OURS/testserver/test_server.go" pkg/storage/etcd3/testserver/
# The one package of etcd's server that the tests import gets a stand-in module, so that the server is not built.
mkdir -p ../server
cp -r "$OURS/embed" ../server/
(cd ../server && go mod init go.etcd.io/etcd/server/v3)
go mod edit -replace go.etcd.io/etcd/server/v3=../server
export GOFLAGS=-mod=mod
go mod tidy -e 2>/dev/null
rm -rf "$TARGET"
for package in etcd3 storagebackend/factory; do
  name=$(basename "$package")
  mkdir -p "$TARGET/$name"
  go test -c -o "$TARGET/$name/run" "./pkg/storage/$package"
  # The tests find their data relative to the working directory.
  [ ! -d "pkg/storage/$package/testdata" ] || cp -r "pkg/storage/$package/testdata" "$TARGET/$name/"
done
