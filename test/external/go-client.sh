#!/usr/bin/env bash
# Builds test/external/go-client, a load of clientv3 with its default options, into a folder: what test/interop/go-clients.test.ts
# runs. Needs Go; the modules are fixed by go.sum. Usage: test/external/go-client.sh FOLDER
set -euo pipefail
readonly FOLDER=$(mkdir -p "$1" && cd "$1" && pwd)
cd "$(dirname "$0")/go-client"
go build -o "$FOLDER/go-client" .
