#!/usr/bin/env bash
# etcd's own robustness suite, 3.6.17, with this project's server in place of etcd. Each run starts a cluster, sends random traffic,
# injects one fault, and checks what every client and watcher saw against each other and against the WAL. Prints a
# line for each run; the histories of failed runs stay in .tmp/robustness. Needs root and Go. With --mixed, clusters have
# members of etcd 3.6.17 too.
# Usage: test/suites/external/robustness.sh [--server PROGRAM | --mixed] [--client-threads COUNT] [--run PATTERN] [--fault PATTERN] [--count COUNT]
set -euo pipefail
cd "$(dirname "$0")/../../.."
. test/suites/external/etcd-suites.sh
server=$PWD/bin/etcd mixed='' pattern=. fault='' count=1 threads=''
while [ $# -gt 0 ]; do
  if [ "$1" = --mixed ]; then
    mixed=yes pattern='Exploratory.*3$'
    shift
    continue
  fi
  case $1 in
    --server) server=$(realpath "$2") ;;
    --client-threads) threads=$2 ;;
    --run) pattern=$2 ;;
    --fault) fault=$2 ;;
    --count) count=$2 ;;
    *) sed -n 's/^# Usage: /usage: /p' "$0" >&2 && exit 2 ;;
  esac
  shift 2
done

readonly HOME_OF_SUITE=$PWD/.tmp/robustness
readonly SUITE=$HOME_OF_SUITE/suite
readonly SCENARIOS=(
  Exploratory/{EtcdHighTraffic,EtcdTrafficDeleteLeases,KubernetesHighTraffic,KubernetesLowTraffic}/ClusterOfSize{1,3}
  Regression/Issue{13766,14370,14685,15220,15271,17529,17780,18089,19179}
)

# The patch lengthens the timeouts and the time before the fault for a busy machine, and lets ROBUSTNESS_FAULT choose among the faults.
build() {
  local patch=$PWD/test/suites/external/robustness.patch
  mkdir -p "$SUITE/source"
  cd "$SUITE/source"
  copy_suite v3.6.17 fixtures framework robustness >/dev/null
  patch --quiet -p1 <"$patch"
  cp -r fixtures "$SUITE/"
  GOFLAGS=-mod=mod go test -c -o "$SUITE/run" ./robustness
}

# etcd as its own developers test it: gofail puts the failpoints into its source.
build_etcd() {
  local source tool=go.etcd.io/gofail@v0.2.0
  source=$(go mod download -json go.etcd.io/etcd/server/v3@v3.6.17 | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
  cp -r "$source" "$SUITE/server"
  chmod -R u+w "$SUITE/server"
  cd "$SUITE/server"
  sed -i '/^replace (/,/^)/d; /^toolchain /d' go.mod
  grep -rl --include='*.go' 'gofail:' . | xargs -n 1 dirname | sort -u | xargs go run "$tool" enable
  go get "$tool"
  GOFLAGS=-mod=mod go build -o "$SUITE/etcd" .
}

[ -x "$SUITE/run" ] || (build)
[ -z "$mixed" ] || [ -x "$SUITE/etcd" ] || (build_etcd)
run=$(mktemp -d "$HOME_OF_SUITE/run-XXXXXX")
mkdir "$run/bin"
# A wrapper sets the variable, because the suite chooses the environment of its members.
if [ -n "$threads" ]; then
  printf '#!/bin/sh\nETCD_CLIENT_THREADS=%q exec %q "$@"\n' "$threads" "$server" >"$run/with-threads"
  server=$run/with-threads
  chmod +x "$server"
  # Puts the server logs into the output, where each run must show that the threads started.
  export EXPECT_DEBUG=true
fi
if [ -z "$mixed" ]; then
  report_as_3.6 "$server" "$run/bin/etcd"
else
  ln -s "$SUITE/etcd" "$run/bin/etcd"
  ln -s "$server" "$run/bin/etcd-last-release"
fi
ln -s "$PWD/bin/etcdctl" "$run/bin/etcdctl"
touch "$run/table.txt"

one() {
  local scenario=$1 folder=$2 started=$SECONDS log=$2/log.txt result name rate why=''
  mkdir -p "$folder/tmp" "$SUITE/work"
  (cd "$SUITE/work" && TMPDIR=$folder/tmp RESULTS_DIR=$folder ROBUSTNESS_FAULT=$fault run_isolated 620 \
    "$SUITE/run" -bin-dir "$run/bin" -test.v -test.timeout 600s -test.run "^TestRobustness$scenario\$") >"$log" 2>&1 || true
  result=$(sed -n 's/^--- \([A-Z]*\): TestRobustness.*/\1/p' "$log" | tail -1)
  name=$(sed -n 's/.*Triggering failpoint.*"failpoint": "\([^"]*\)".*/\1/p' "$log" | head -1)
  rate=$(sed -n 's/.*Reporting complete traffic.*"qps": \([0-9]*\).*/\1/p' "$log")
  if grep -q 'no available failpoints' "$log"; then
    result=SKIP why='no such fault here'
  elif [[ $result = PASS && -n $threads ]] && ! grep -aq 'started client threads' "$log"; then
    result=FAIL why='no member started client threads'
  elif [ "$result" != PASS ]; then
    why=$(grep -aE '^ +(main_test|validate|traffic|watch|cluster)\.go:[0-9]+: |^ +(Error|Messages): |^\s+rpc error|^panic: ' "$log" |
      grep -av 'agree on a leader' | tr -s ' \t\r\n' ' ' | cut -c1-400 || true)
  fi
  rm -rf "$folder/tmp"
  case $result in PASS | SKIP) rm -rf "$folder" ;; esac
  printf '%s\t%s\t%s\t%s s\t%s/s\t%s\n' "${result:-DIED}" "$scenario" "${name:--}" "$((SECONDS - started))" "${rate:--}" "$why" |
    tee -a "$run/table.txt"
}

for ((round = 1; round <= count; round++)); do
  for scenario in "${SCENARIOS[@]}"; do
    [[ $scenario =~ $pattern ]] || continue
    # Regression scenarios have a fixed fault.
    [[ -z $fault || $scenario = Exploratory/* ]] || continue
    one "$scenario" "$run/$round-${scenario//\//-}"
  done
done

count_of() { grep -cE "^($1)" "$run/table.txt" || true; }
echo "$(count_of PASS) passed, $(count_of 'FAIL|DIED') failed, $(count_of SKIP) skipped; output in $run"
[ -s "$run/table.txt" ] || { echo "no scenario matches $pattern" >&2 && exit 1; }
[ "$(count_of 'FAIL|DIED')" -eq 0 ]
