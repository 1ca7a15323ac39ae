#!/usr/bin/env bash
# Installs two clients that Debian does not package, unless both are on the path: the HTTP/2 conformance suite h2spec, and grpcurl.
# grpcurl is downloaded with micromamba if possible, and compiled otherwise.
# Usage: tools/ci/install-go-tools.sh DIRECTORY
set -euo pipefail
if command -v h2spec >/dev/null && command -v grpcurl >/dev/null; then exit 0; fi
GOBIN=$(mkdir -p "$1" && cd "$1" && pwd)
export GOBIN
go install github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if command -v micromamba >/dev/null && micromamba create -q -y -p "$work/grpcurl" -c conda-forge grpcurl=1.9.3; then
  cp "$work/grpcurl/bin/grpcurl" "$GOBIN/"
else
  go install github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.4
fi
