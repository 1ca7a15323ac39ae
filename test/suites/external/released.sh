#!/usr/bin/env bash
# Builds each release in test/suites/release/releases.txt for the upgrade and rollback tests, as etcd-released-VERSION,
# etcdctl-released-VERSION and etcdutl-released-VERSION in DIRECTORY.
# The first build of a release takes about a minute. The clone must have the commits of the releases.
# With --last, it builds only the last release, which CI tests.
# Usage: test/suites/external/released.sh DIRECTORY [--last]
set -euo pipefail
mkdir -p "${1:?usage: test/suites/external/released.sh DIRECTORY [--last]}"
DIRECTORY=$(cd "$1" && pwd)
cd "$(dirname "$0")/../../.."
mapfile -t releases < <(grep '^[0-9]' test/suites/release/releases.txt)
if [ "${2:-}" = --last ]; then releases=("${releases[-1]}"); fi

for release in "${releases[@]}"; do
  read -r version commit <<<"$release"
  program="$DIRECTORY/etcd-released-$version"
  source="$DIRECTORY/released-$commit"
  if [ -x "$program" ] && [ -x "$DIRECTORY/etcdutl-released-$version" ] && grep -q "$commit" "$program"; then continue; fi
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "cannot build $version: commit $commit is not in this clone; run git fetch --unshallow" >&2
    exit 1
  fi
  rm -rf "$source"
  mkdir "$source"
  git archive "$commit" | tar -x -C "$source"
  (cd "$source" && npm ci --ignore-scripts --no-audit --no-fund && npm run build)
  # etcd comes last: its presence marks a complete build.
  for name in etcdutl etcdctl etcd; do
    printf '#!/bin/sh\nexec node %s "$@"\n' "'$source/bin/$name'" >"$DIRECTORY/$name-released-$version"
    chmod +x "$DIRECTORY/$name-released-$version"
  done
done
