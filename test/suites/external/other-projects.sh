#!/usr/bin/env bash
# Runs the etcd tests of other projects against this server: Cilium, CoreDNS, go-kit, Terraform, valkeyrie (Traefik's store),
# Vault, Vitess, and Rust's etcd-client. Each gets its own network namespace and member. Prints one line per project; the logs
# stay in .tmp/projects. Needs root, Go, curl, and for Rust cargo and protoc. The first run of each compiles for some minutes.
# Usage: test/suites/external/other-projects.sh [--server PROGRAM] [PROJECT...]
set -euo pipefail
cd "$(dirname "$0")/../../.."
. test/suites/external/etcd-suites.sh
server=$PWD/bin/etcd
if [ "${1:-}" = --server ]; then
  server=$(realpath "$2")
  shift 2
fi
readonly HOME_OF_PROJECTS=$PWD/.tmp/projects CTL=$PWD/bin/etcdctl
mkdir -p "$HOME_OF_PROJECTS/bin"
# Vitess looks for the program on the path.
ln -sfn "$server" "$HOME_OF_PROJECTS/bin/etcd"

# Project, module, test directory, build tag, test pattern, environment variables. Vitess checks for leaked goroutines, which an
# earlier test may have left, so its tests run one by one.
readonly PROJECTS=(
  'cilium github.com/cilium/cilium@v1.16.0 pkg/kvstore any ^Test([^C]|Create) INTEGRATION_TESTS=1'
  'coredns github.com/coredns/coredns@v1.15.0 plugin/etcd etcd .'
  'go-kit github.com/go-kit/kit@v0.13.0 sd/etcdv3 flaky_integration . ETCD_ADDR=127.0.0.1:2379'
  'go-kit-v2 github.com/go-kit/kit@v0.13.0 sd/etcd flaky_integration . ETCD_ADDR=http://127.0.0.1:2379'
  'terraform github.com/hashicorp/terraform@v1.2.9 internal/backend/remote-state/etcdv3 any . TF_ETCDV3_TEST=1 TF_ETCDV3_ENDPOINTS=http://127.0.0.1:2379'
  'terraform-v2 github.com/hashicorp/terraform@v1.2.9 internal/backend/remote-state/etcdv2 any . ETCD_ENDPOINT=http://127.0.0.1:2379'
  'valkeyrie github.com/kvtools/etcdv3@v1.0.3 . any .'
  'vault github.com/hashicorp/vault@v1.15.0 physical/etcd any . ETCD_ADDR=http://127.0.0.1:2379'
  'vitess-tls vitess.io/vitess@v0.21.0 go/vt/topo/etcd2topo any ^TestEtcd2TLS$'
  'vitess vitess.io/vitess@v0.21.0 go/vt/topo/etcd2topo any ^TestEtcd2Topo$'
  'vitess-watch vitess.io/vitess@v0.21.0 go/vt/topo/etcd2topo any ^TestWatchTopoVersion$'
  'etcd-client'
)

# module_of MODULE: prints the path of a writable copy.
module_of() {
  local source
  local copy=$HOME_OF_PROJECTS/${1//\//-}
  if [ ! -d "$copy" ]; then
    source=$(go mod download -json "$1" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
    cp -r "$source" "$copy.part"
    chmod -R u+w "$copy.part"
    # Parts of a repository come as modules of their own.
    sed -i '/=> \.\//d' "$copy.part/go.mod"
    mv "$copy.part" "$copy"
  fi
  echo "$copy"
}

# with_member COMMAND...: runs it while a member serves the ports that projects expect, with the user that etcd-client wants.
with_member() {
  local data code urls=http://127.0.0.1:2379,http://127.0.0.1:4001,http://127.0.0.1:4002
  data=$(mktemp -d)
  "$HOME_OF_PROJECTS/bin/etcd" --data-dir "$data" --listen-client-urls "$urls" --advertise-client-urls http://127.0.0.1:2379 \
    --auth-token-ttl=1 >"$data/log" 2>&1 &
  until curl -sf 127.0.0.1:2379/health >"$data/health"; do sleep 0.1; done
  "$CTL" user add root --new-user-password=rootpwd
  "$CTL" user grant-role root root
  "$@"
  code=$?
  kill %1
  wait
  rm -rf "$data"
  return "$code"
}
export -f with_member
export HOME_OF_PROJECTS CTL
export PATH=$HOME_OF_PROJECTS/bin:$PATH

test_go() {
  local module=$1 folder=$2 tag=$3 tests=$4 copy program
  shift 4
  copy=$(module_of "$module")
  program=$copy/${folder//\//-}.test
  [ -x "$program" ] || (cd "$copy" && GOFLAGS=-mod=mod go test -tags "$tag" -c -o "$program" "./$folder")
  cd "$copy/$folder"
  run_isolated 400 env "$@" bash -c 'with_member "$@"' test "$program" -test.v -test.run "$tests" -test.skip '.*/consul'
}

test_etcd-client() {
  local folder=$HOME_OF_PROJECTS/etcd-client
  if [ ! -d "$folder" ]; then
    cargo init --quiet --name fetch "$folder.fetch"
    (cd "$folder.fetch" && cargo add --quiet etcd-client@=0.21.1 && cargo fetch --quiet)
    cp -r "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/etcd-client-0.21.1 "$folder"
  fi
  cd "$folder"
  cargo test --no-run
  # The two that are left out want a cluster of three in containers.
  run_isolated 400 bash -c 'with_member "$@"' test cargo test --offline -- --include-ignored --test-threads=1 \
    --skip test_cluster --skip test_move_leader
}

failed=0
for project in "${PROJECTS[@]}"; do
  read -r name rest <<<"$project"
  [ $# -eq 0 ] || [[ " $* " = *" $name "* ]] || continue
  started=$SECONDS log=$HOME_OF_PROJECTS/$name.log result=PASS
  read -ra run <<<"${rest:+test_go $rest}"
  [ -n "$rest" ] || run=("test_$name")
  # Inside a condition, set -e would be ignored.
  set +e
  (set -e && "${run[@]}") >"$log" 2>&1
  [ $? -eq 0 ] || result=FAIL
  set -e
  [ "$result" = PASS ] || failed=$((failed + 1))
  printf '%s\t%s\t%s passed\t%s s\n' "$result" "$name" "$(grep -cE '^--- PASS|^test .* ok$' "$log" || true)" "$((SECONDS - started))"
done
[ "$failed" -eq 0 ]
