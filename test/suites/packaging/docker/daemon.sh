#!/usr/bin/env bash
# A private Docker daemon with its own network and mount namespaces, socket and data. It needs no
# registry, and leaves the host's firewall alone. DIRECTORY keeps the images for the next run.
# Usage: daemon.sh DIRECTORY start | stop | build TAG [COMMIT]
set -euo pipefail
mkdir -p "$1"/{client,etc}
state=$(realpath "$1")
export DOCKER_HOST=unix://$state/docker.sock DOCKER_CONFIG=$state/client DOCKER_BUILDKIT=1
unset DOCKER_CONTEXT
cd "$(dirname "$0")/../../../.."

# The client that is packaged with the daemon.
docker() { /usr/bin/docker "$@"; }
is_running() { docker version >/dev/null 2>&1; }
has_image() { docker image inspect "$1" >/dev/null 2>&1; }
await() {
  for _ in $(seq 200); do if "$@"; then return; else sleep 0.3; fi; done
  tail "$state/log" >&2
  return 1
}

start() {
  stop
  # A machine that is itself a container may not raise limits, and has no systemd to manage cgroups.
  setsid unshare --net --mount --propagation slave sh -ec '
    mount -t tmpfs none /run; mount --bind "$0/etc" /etc/docker; ip link set lo up; exec "$@"' "$state" \
    dockerd --host "$DOCKER_HOST" --data-root "$state/data" --pidfile "$state/pid" \
    --bip 172.17.0.1/16 --dns 172.17.0.1 --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent etcd-docker-test \
    --oom-score-adjust "$(cat /proc/self/oom_score_adj)" --default-ulimit "nofile=$(ulimit -Hn)" \
    >"$state/log" 2>&1 </dev/null &
  await is_running
}

stop() {
  is_running || return 0
  kill "$(cat "$state/pid")"
  await test ! -e "$state/pid"
  find /sys/fs/cgroup -depth -type d -path '*/etcd-docker-test*' -delete 2>/dev/null || true
}

# make_debian IMAGE
make_debian() {
  mmdebstrap --quiet --variant=minbase stable - | docker import - "$1"
}

# make_node IMAGE DEBIAN-IMAGE: adds this machine's Node.js, and an npm cache for an offline build.
make_node() (
  mkdir -p "$work/node" "$work/install"
  cp "$work"/source/package{,-lock}.json "$work/install"
  cd "$work/install"
  npm ci --cache "$state/npm" --prefer-offline --ignore-scripts --no-audit
  version=$(sed -n "s/^export const NODE_VERSION = '\(.*\)'/\1/p" ../source/tools/package/node-runtime.mjs)
  npm pack --cache "$state/npm" --silent "node-linux-$(node -p process.arch)@$version"
  cd "$work/node"
  install -D -t usr/local/bin "$(command -v node)"
  cp -L --parents "/usr/lib/$(uname -m)-linux-gnu/libatomic.so.1" .
  cp -r "$(dirname "$(readlink -f "$(command -v npm)")")/.." usr/local/npm
  ln -s ../npm/bin/npm-cli.js usr/local/bin/npm
  cp -al "$state/npm" npm
  printf 'FROM %s\nCOPY . /\nENV npm_config_cache=/npm npm_config_offline=true npm_config_audit=false\n' "$2" >Dockerfile
  docker build --tag "$1" .
)

# build TAG [COMMIT]: without a commit, builds the working tree as if checked out under umask 027.
build() {
  work=$(mktemp -d "$state/build.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  mkdir "$work/source"
  if [ $# = 1 ]; then
    git ls-files -z --cached --others --exclude-standard | tar -c --null -T - --mode=g-w,o= | tar -x -C "$work/source"
  else
    if has_image "$1"; then return; fi
    git archive "$2" | tar -x -C "$work/source"
  fi
  local dockerfile=$work/source/examples/Dockerfile debian
  debian=$(grep -om 1 'debian:[^ ]*' "$dockerfile")
  has_image "$debian" || make_debian "$debian"
  make_node "$(grep -om 1 'node:[^ ]*' "$dockerfile")" "$debian"
  docker build --file "$dockerfile" --tag "$1" "$work/source"
}

"${@:2}"
