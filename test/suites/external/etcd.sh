#!/usr/bin/env bash
# Builds etcd, etcdctl and etcdutl from their Go modules into a directory. The interop tests compare this project with them and
# with Debian's etcd 3.4. A release such as v3.8.0-alpha.0 is built as etcd-3.8, so a new etcd can be tested before it is listed.
# clientv3-calls is built with the client library of each version.
# Needs Go. Usage: test/suites/external/etcd.sh DIRECTORY 3.5|3.6|3.7|RELEASE...
set -euo pipefail
readonly FOLDER=$(mkdir -p "$1" && cd "$1" && pwd)
shift
readonly SOURCES=$(cd "$(dirname "$0")" && pwd)
declare -A RELEASES=([3.5]=v3.5.33 [3.6]=v3.6.17 [3.7]=v3.7.5)

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for version in "$@"; do
  if [[ $version =~ ^v([0-9]+\.[0-9]+)\. ]]; then
    release=$version
    version=${BASH_REMATCH[1]}
  else
    release=${RELEASES[$version]:?unknown version $version}
  fi
  if [ -x "$FOLDER/etcd-$version" ] && [ -x "$FOLDER/etcdctl-$version" ] &&
    [ -x "$FOLDER/etcdutl-$version" ] && [ -x "$FOLDER/clientv3-calls-$version" ] &&
    [ -z "$(find "$SOURCES/clientv3-calls" -type f -newer "$FOLDER/clientv3-calls-$version")" ]; then continue; fi
  # Each version is a module of its own, since one module takes one release of a dependency.
  mkdir "$work/$version"
  cd "$work/$version"
  go mod init interop
  go get -tool "go.etcd.io/etcd/server/v3@$release" "go.etcd.io/etcd/etcdctl/v3@$release" \
    "go.etcd.io/etcd/etcdutl/v3@$release"
  # The programs take their version from this module, and a pre-release requires an older version of it.
  go get "go.etcd.io/etcd/api/v3@$release"
  # One call for all programs, which share most of their packages; each is named after its module's folder.
  mkdir out
  cp -r "$SOURCES/clientv3-calls" .
  go build -ldflags='-s -w' -o out/ go.etcd.io/etcd/server/v3 go.etcd.io/etcd/etcdctl/v3 \
    go.etcd.io/etcd/etcdutl/v3 ./clientv3-calls
  mv out/clientv3-calls "$FOLDER/clientv3-calls-$version"
  mv out/server "$FOLDER/etcd-$version"
  mv out/etcdctl "$FOLDER/etcdctl-$version"
  mv out/etcdutl "$FOLDER/etcdutl-$version"
done
