#!/usr/bin/env bash
# Makes sure that there is a Go that can build etcd 3.7. Debian's is too old, so this installs one with micromamba as
# DIRECTORY/go, or fails and says what is missing.
# Usage: tools/ci/install-go.sh DIRECTORY
set -euo pipefail
readonly NEEDED=1.26
directory=$(mkdir -p "$1" && cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Go itself decides: an older one downloads the toolchain that a module asks for, unless GOTOOLCHAIN forbids it.
printf 'module probe\ngo %s.0\n' "$NEEDED" >"$work/go.mod"
if (cd "$work" && go list -m) >/dev/null 2>&1; then exit 0; fi

if command -v micromamba >/dev/null && micromamba create -q -y -p "$directory/go-$NEEDED" -c conda-forge "go-nocgo=$NEEDED"; then
  ln -sf "$directory/go-$NEEDED/bin/go" "$directory/go"
  "$directory/go" version
  exit
fi
echo "The tests need Go $NEEDED or later to build etcd, but found: $(go version 2>/dev/null || echo none)." \
  "Install it from https://go.dev/dl/, or install micromamba so that this script can download it." >&2
exit 1
