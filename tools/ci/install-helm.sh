#!/usr/bin/env bash
# Installs Helm, which Debian does not package, unless it is on the path. With micromamba that takes seconds. Without it, Helm is
# compiled, which takes minutes.
# Usage: tools/ci/install-helm.sh DIRECTORY
set -euo pipefail
if command -v helm >/dev/null; then exit 0; fi
GOBIN=$(mkdir -p "$1" && cd "$1" && pwd)
export GOBIN
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if command -v micromamba >/dev/null && micromamba create -q -y -p "$work/helm" -c conda-forge kubernetes-helm=4.2.0; then
  cp "$work/helm/bin/helm" "$GOBIN/"
else
  go install helm.sh/helm/v4/cmd/helm@v4.2.4
fi
