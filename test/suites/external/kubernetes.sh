#!/usr/bin/env bash
# Builds kube-apiserver, kube-controller-manager and kube-scheduler from their Go module, for `npm run bench:kubernetes`.
# Needs Go 1.27. Usage: test/suites/external/kubernetes.sh DIRECTORY
set -euo pipefail
readonly VERSION=1.38.0
TARGET=$(mkdir -p "$1" && cd "$1" && pwd)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
source=$(go mod download -json "k8s.io/kubernetes@v$VERSION" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
# The module takes its libraries from a directory that it does not include. They are published as v0.
{
  echo 'module kubernetes'
  grep '^go ' "$source/go.mod"
  echo "require k8s.io/kubernetes v$VERSION"
  sed -n "s|^\s*\(k8s.io/[a-z-]*\) => ./staging.*|replace \1 => \1 v0.${VERSION#1.}|p" "$source/go.mod"
} >go.mod
go build -mod=mod -gcflags=all=-dwarf=false -ldflags="-s -w -X k8s.io/component-base/version.gitVersion=v$VERSION" \
  -o "$TARGET/" k8s.io/kubernetes/cmd/kube-{apiserver,controller-manager,scheduler}
