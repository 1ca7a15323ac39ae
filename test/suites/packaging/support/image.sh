#!/usr/bin/env bash
# Builds examples/Dockerfile as `etcd-server` with podman, in a place of its own: FOLDER keeps images and settings, and a
# second run takes what is there. Where no registry can be reached, the base images are made from Debian's packages and the
# Node.js of this machine. Needs root, podman, netavark, iptables, runc and mmdebstrap.
# Usage: image.sh FOLDER [CHECKOUT [OPTION...]], where the options are for `podman build` and replace the default tag.
# Then run podman with CONTAINERS_CONF=FOLDER/containers.conf CONTAINERS_STORAGE_CONF=FOLDER/storage.conf
set -euo pipefail
root=$(cd "${2:-$(dirname "$0")/../../../..}" && pwd)
options=("${@:3}")
[ ${#options[@]} -gt 0 ] || options=(--tag etcd-server)
folder=$(mkdir -p "$1/images" "$1/run" && cd "$1" && pwd)
files=$(ulimit -Hn)

# A machine that is a container itself has no systemd to ask for groups and logs, and may not raise limits.
cat >"$folder/containers.conf" <<END
[containers]
default_ulimits = ["nofile=$files:$files", "nproc=1024:1024"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
END
cat >"$folder/storage.conf" <<END
[storage]
driver = "overlay"
graphroot = "$folder/images"
runroot = "$folder/run"
END
export CONTAINERS_CONF="$folder/containers.conf" CONTAINERS_STORAGE_CONF="$folder/storage.conf" BUILDAH_ISOLATION=chroot

# make_base IMAGE: a stand-in for a slim image of Debian or Node.js.
make_base() {
  local system="$folder/system" npm changes=()
  rm -rf "$system"
  if [[ $1 == */node:* ]]; then
    mmdebstrap --quiet --variant=apt --include=passwd,libatomic1 stable "$system"
    npm=$(dirname "$(dirname "$(readlink -f "$(command -v npm)")")")
    install -D "$(readlink -f "$(command -v node)")" "$system/usr/local/bin/node"
    mkdir -p "$system/usr/local/lib/node_modules"
    cp -r "$npm" "$system/usr/local/lib/node_modules/"
    ln -s ../lib/node_modules/npm/bin/npm-cli.js "$system/usr/local/bin/npm"
    # npm trusts the same CAs as this machine.
    install -D -m 644 -t "$system/etc/ssl/certs" /etc/ssl/certs/ca-certificates.crt
    changes=(--change 'ENV NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt')
    chroot "$system" useradd --uid 1000 --create-home node
  else
    mmdebstrap --quiet --variant=minbase stable "$system"
  fi
  tar -C "$system" -c . | podman import "${changes[@]}" - "$1"
  rm -rf "$system"
}
for base in $(sed -En 's|^FROM ([a-z]+:[^ ]+).*|docker.io/library/\1|p' "$root/examples/Dockerfile"); do
  podman image exists "$base" || timeout 60 podman pull --quiet "$base" || make_base "$base"
done
podman build --file "$root/examples/Dockerfile" "${options[@]}" --format docker --pull=never --network host "$root"
