#!/usr/bin/env bash
# Builds etcd 2.3 and its etcdctl into a directory, for the interop tests of old data directories and the old client.
# Needs Go, and about a minute the first time. Usage: test/suites/external/etcd-2.3.sh DIRECTORY
set -euo pipefail
readonly VERSION=v2.3.8+incompatible
readonly FOLDER=$(mkdir -p "$1" && cd "$1" && pwd)
if [ -x "$FOLDER/etcd-2.3" ] && [ -x "$FOLDER/etcdctl-2.3" ]; then exit 0; fi

work=$(mktemp -d)
trap 'chmod -R u+w "$work" && rm -rf "$work"' EXIT
cd "$work"
go mod init interop
go get "github.com/coreos/etcd@$VERSION"
cp -r "$(go list -m -f '{{.Dir}}' github.com/coreos/etcd)" source
chmod -R u+w source
cd source

# An unused code generator has a base64 alphabet with a duplicate character, on which current Go panics.
sed -i 's/0123456789__"/0123456789_-"/' Godeps/_workspace/src/github.com/ugorji/go/codec/gen.go

# Its dependencies are vendored in Godeps, so the module requires nothing.
go mod init github.com/coreos/etcd
go build -o "$FOLDER/etcd-2.3" .
go build -o "$FOLDER/etcdctl-2.3" ./etcdctl
