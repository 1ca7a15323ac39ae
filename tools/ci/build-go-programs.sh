#!/usr/bin/env bash
# Builds the Go programs that the tests run: etcd 2.3 and 3.5 to 3.7, h2spec, grpcurl, go-client, etcd's clientv3 tests,
# go-reads, go-verifies and pprof. They are compiled without inlining, so do not use them for benchmarks.
# Usage: tools/ci/build-go-programs.sh DIRECTORY
set -uo pipefail
directory=$(mkdir -p "$1" && cd "$1" && pwd) || exit
cd "$(dirname "$0")/../../test/suites/external" || exit

# Omitting debug information and inlining saves about 30% of the compile time.
GOFLAGS="$(go env GOFLAGS) '-gcflags=all=-dwarf=false -l' '-ldflags=-s -w' -vet=off"
export GOFLAGS

# One at a time, because concurrent builds would each compile the packages that they share.
code=0
./etcd.sh "$directory" 3.5 3.6 3.7 || code=$?
./etcd-2.3.sh "$directory" || code=$?
./go-client.sh "$directory" || code=$?
./clientv3-tests.sh "$directory" || code=$?
go build -C go-reads -o "$directory/go-reads" . || code=$?
go build -C go-verifies -o "$directory/go-verifies" . || code=$?
# `go tool pprof` would compile the standard library again, without the flags above.
go build -o "$directory/pprof" cmd/pprof || code=$?
../../../tools/ci/install-go-tools.sh "$directory" || code=$?
exit "$code"
