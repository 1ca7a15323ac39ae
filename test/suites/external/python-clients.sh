#!/usr/bin/env bash
# Installs the versions of Python clients that Debian lacks, for test/suites/interop/clients/delivery. Each gets its own
# directory, DIRECTORY/python-NAME-VERSION. Their dependencies come with Debian's patroni and python3-etcd3gw.
# Needs pip. Usage: test/suites/external/python-clients.sh DIRECTORY
set -euo pipefail
directory=$(mkdir -p "${1:?usage: test/suites/external/python-clients.sh DIRECTORY}" && cd "$1" && pwd)

install() {
  local name=$1 version=$2 hash=$3
  local target=$directory/python-$name-$version
  [ ! -d "$target/$name" ] || return 0
  "${PYTHON:-python3}" -m pip install --quiet --no-deps --only-binary :all: --target "$target" \
    --requirement <(echo "$name==$version --hash=sha256:$hash")
}

install etcd3gw 2.8.0 47923f61d9f73021cd5b1264c117139658033107fcc4f32f6c31cb7df4435202
# Patroni reads the cancellation of a watch since 4.0.7.
install patroni 4.0.4 94e087876433b29887ba68b108bb89ac0c339c36ef9eedd21007c55a95bd7358
install patroni 4.1.6 7b07f9eb19b66dfb25dab6a2d3951919ce19b313d66db997611c815c0443a343
