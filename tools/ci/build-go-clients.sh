#!/usr/bin/env bash
# Builds the Go programs that the interop and crash suites run: go-client, etcd's clientv3 tests and go-reads.
# Usage: tools/ci/build-go-clients.sh DIRECTORY
set -euo pipefail
directory=$(mkdir -p "$1" && cd "$1" && pwd)
cd "$(dirname "$0")/../../test/external"
./go-client.sh "$directory"
./clientv3-tests.sh "$directory"
go build -C go-reads -o "$directory/go-reads" .
