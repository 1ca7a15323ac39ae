#!/usr/bin/env bash
# Builds go-client, a load generator that uses clientv3 with its default options, for test/suites/interop/clients/go-clients.test.ts.
# Needs Go; go.sum pins the modules. Usage: test/suites/external/go-client.sh DIRECTORY
set -euo pipefail
readonly FOLDER=$(mkdir -p "$1" && cd "$1" && pwd)
cd "$(dirname "$0")/go-client"
go build -o "$FOLDER/go-client" .
