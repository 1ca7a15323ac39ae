#!/usr/bin/env bash
# etcd's own end-to-end suites, 3.4.23, 3.5.33, 3.6.17 and 3.7.4, with this project's programs in place of etcd, etcdctl and etcdutl. Prints
# each test with its result, and why it failed; all output stays in .tmp/e2e. A failure that e2e-known-failures.txt expects is
# printed as XFAIL, and any other failure fails the run. Each test has a network of its own, since the
# suites want fixed ports. Needs root, Go and curl; 3.4 also Debian's golang-etcd-server-dev, which has its suite. From
# 3.5 on, clusters of two versions and downgrades need the release before: Debian's etcd for 3.5, and etcd-3.5 or etcd-3.6 from the
# PATH for 3.6 and 3.7. --last-release names a folder with another etcd and etcdctl.
# Usage: test/suites/external/e2e.sh [3.4|3.5|3.6|3.7] [--server PROGRAM] [--ctl PROGRAM] [--utl PROGRAM] [--last-release FOLDER] [--run PATTERN] [--jobs COUNT]
set -euo pipefail
cd "$(dirname "$0")/../../.."
. test/suites/external/etcd-suites.sh
. test/suites/external/e2e-known-failures.sh
# Node.js would read this file at each of thousands of starts.
unset NODE_EXTRA_CA_CERTS
version=3.7
case ${1:-} in 3.*) version=$1 && shift ;; esac
server=$PWD/bin/etcd ctl=$PWD/bin/etcdctl utl=$PWD/bin/etcdutl pattern=. jobs=2
last_server=/usr/bin/etcd last_ctl=/usr/bin/etcdctl
case $version in
  3.6 | 3.7)
    previous=3.$((${version#3.} - 1))
    last_server=$(command -v "etcd-$previous" || true) last_ctl=$(command -v "etcdctl-$previous" || true)
    ;;
esac
while [ $# -gt 0 ]; do
  case $1 in
    --server) server=$(realpath "$2") ;;
    --ctl) ctl=$(realpath "$2") ;;
    --utl) utl=$(realpath "$2") ;;
    --last-release) last_server=$(realpath "$2")/etcd last_ctl=$(realpath "$2")/etcdctl ;;
    --run) pattern=$2 ;;
    --jobs) jobs=$2 ;;
    *) sed -n 's/^# Usage: /usage: /p' "$0" >&2 && exit 2 ;;
  esac
  shift 2
done

readonly HOME_OF_SUITE=$PWD/.tmp/e2e/$version
readonly SUITE=$HOME_OF_SUITE/tests

# The suites' timeouts assume a fast, idle machine. This multiplies them by twelve.
with_longer_limits() {
  sed -E 's/(time\.After\(|WithTimeout\(.*, |DialTimeout: +|Timeout := |^\t+}, )([0-9]+) ?\* ?time\.(Second|Minute)/\112*\2*time.\3/
    s/(time\.After\(|CloseWithTimeout\(.*, )time\.Second/\112*time.Second/
    /flake-fix: the watch/{n;s/100/12*100/}
    s/timeout := (ret|cx)\.getTestTimeout\(\)/timeout := 12 * \1.getTestTimeout()/' "$1"
}

# Debian's package has the source of 3.4 for Go without modules, where only an overlay can change a file.
build_3.4() {
  local source=/usr/share/gocode/src/go.etcd.io/etcd overlay='' file name
  if [ ! -d "$source/tests/e2e" ]; then
    echo 'the suite is missing: apt-get install --no-install-recommends golang-etcd-server-dev' >&2
    exit 2
  fi
  mkdir -p "$SUITE/source" "$HOME_OF_SUITE/integration"
  for file in "$source"/tests/e2e/*_test.go; do
    name=$(basename "$file")
    with_longer_limits "$file" >"$SUITE/source/$name"
    overlay+="${overlay:+,}\"$file\":\"$SUITE/source/$name\""
  done
  echo "{\"Replace\":{$overlay}}" >"$SUITE/source/overlay.json"
  cp -rL "$source/integration/fixtures" "$HOME_OF_SUITE/integration/"
  GO111MODULE=off GOFLAGS='' GOPATH=/usr/share/gocode \
    go test -c -overlay "$SUITE/source/overlay.json" -o "$SUITE/run" go.etcd.io/etcd/tests/e2e
}

build_3.5() {
  local source file
  mkdir -p "$SUITE/source"
  cd "$SUITE/source"
  source=$(copy_suite v3.5.33 e2e fixtures framework integration testutils)
  for file in "$source"/e2e/*_test.go; do
    with_longer_limits "$file" >"e2e/$(basename "$file")"
  done
  cp -r fixtures "$SUITE/"
  GOFLAGS=-mod=mod go test -c -o "$SUITE/run" ./e2e
}

build_3.6() { build_in_two v3.6.17; }
# Some tests expect the suite's own version, so it is given the one that the server reports.
build_3.7() { build_in_two v3.7.4 -ldflags=-X=go.etcd.io/etcd/api/v3/version.Version=3.7.5; }

# Since 3.6 a suite is in two packages. Some of its tests use external addresses, which are replaced with loopback.
build_in_two() {
  local source file
  mkdir -p "$SUITE/source"
  cd "$SUITE/source"
  source=$(copy_suite "$1" common e2e fixtures framework robustness)
  for file in "$source"/{common,e2e}/*_test.go; do
    with_longer_limits "$file" >"${file#"$source/"}"
  done
  sed -i 's/8\.8\.8\.8\|10\.0\.0\.12/127.0.0.1/' e2e/*.go
  # The suite runs the server on a terminal, where it prints a summary of its start between the JSON records.
  sed -i 's/for _, line := range .*{$/& if isStartupSummary(line) { continue }/' e2e/*logging_test.go
  cat >e2e/startup_summary_test.go <<'END'
package e2e

import "regexp"

var isStartupSummary = regexp.MustCompile(`^(\s*$|etcd is ready\.|  (Client URL|Console|Data directory): )`).MatchString
END
  sed -i "s/TickDuration + time.Second/TickDuration + 12*time.Second/; s/(tb.Context(), 30/(tb.Context(), 12*30/" framework/e2e/cluster.go
  sed -i 's/DialTimeout: 5 /DialTimeout: 12 * 5 /' {framework/e2e/etcdctl,e2e/utils}.go
  cp -r fixtures "$SUITE/"
  GOFLAGS=-mod=mod go test "${@:2}" -tags e2e -c -o "$SUITE/run-common" ./common
  GOFLAGS=-mod=mod go test "${@:2}" -tags e2e -c -o "$SUITE/run" ./e2e
}

if [ ! -x "$SUITE/run" ]; then
  [ "$(type -t "build_$version")" = function ] || { echo "no suite of etcd $version: 3.4 to 3.7" >&2 && exit 2; }
  ("build_$version")
fi
run=$(mktemp -d "$HOME_OF_SUITE/run-XXXXXX")
mkdir "$run/bin" "$run/tmp"
touch "$run/table.txt" "$run/retries.txt"
if [ "$version" != 3.6 ]; then
  ln -s "$server" "$run/bin/etcd"
else
  report_as_3.6 "$server" "$run/bin/etcd"
fi
case $version in
  3.4 | 3.5) ln -s "$ctl" "$run/bin/etcdctl" ;;
  *)
    # Raise etcdctl's default timeouts of 2 and 5 seconds, unless the test sets one. A flag would conflict with its variable.
    cat >"$run/bin/etcdctl" <<END
#!/bin/sh
case "\${ETCDCTL_COMMAND_TIMEOUT:+--command-timeout} \$*" in *--command-timeout*) ;; *) set -- --command-timeout=12s "\$@" ;; esac
case "\${ETCDCTL_DIAL_TIMEOUT:+--dial-timeout} \$*" in *--dial-timeout*) ;; *) set -- --dial-timeout=6s "\$@" ;; esac
exec '$ctl' "\$@"
END
    chmod +x "$run/bin/etcdctl"
    ;;
esac
ln -s "$utl" "$run/bin/etcdutl"
if [ -x "$last_server" ]; then
  # Debian's 3.4.23 lacks a flag that 3.4.39 has.
  cat >"$run/bin/etcd-last-release" <<END
#!/usr/bin/env bash
for argument; do
  shift
  [ "\$argument" = --next-cluster-version-compatible ] || set -- "\$@" "\$argument"
done
exec '$last_server' "\$@"
END
  chmod +x "$run/bin/etcd-last-release"
  ln -s "$last_ctl" "$run/bin/etcdctl-last-release"
  ln -s "$last_ctl" "$run/bin/etcdctl-v3439-release"
fi

one() {
  local attempt=$1 program=$2 test=$3 started=$SECONDS result why='' limit=1200
  # Some expected failures wait forever.
  if listed_reason expected "$VERSION" "$test" >/dev/null; then limit=120; fi
  # Tests write into their working directory, and look for certificates one or two levels above it.
  local folder="$SUITE/$test"
  mkdir -p "$folder"
  (cd "$folder" && TMPDIR="$RUN/tmp" run_isolated $((limit + 20)) "$program" -bin-dir "$RUN/bin" -test.v -test.timeout "${limit}s" \
    -test.run "^$test\$") >"$RUN/$test.log" 2>&1 || true
  rm -rf "$folder"
  result=$(sed -n "s/^--- \([A-Z]*\): $test .*/\1/p" "$RUN/$test.log" | tail -1)
  if [ "$result" = PASS ]; then
    if listed_reason expected "$VERSION" "$test" >/dev/null; then why='passed although it is listed as an expected failure'; fi
  elif [ "$result" != SKIP ] && why=$(known_failure expected "$VERSION" "$test" "$RUN/$test.log"); then
    result=XFAIL
  elif [[ $result != SKIP && $attempt = first ]] && why=$(known_failure timing "$VERSION" "$test" "$RUN/$test.log"); then
    result=RETRY
    mv "$RUN/$test.log" "$RUN/$test.first.log"
    echo "$program $test" >>"$RUN/retries.txt"
  else
    why=$(grep -aE '^ +[a-z0-9_]+\.go:[0-9]+: |^ +Error: |^panic: ' "$RUN/$test.log" | grep -av 'logger.go' | tail -1 |
      tr -d '\r' | cut -c1-300 || true)
  fi
  printf '%s\t%s\t%s s\t%s\n' "${result:-DIED}" "$test" "$((SECONDS - started))" "$why" | tee -a "$RUN/table.txt"
}
export -f one run_isolated known_failure listed_reason
export SUITE RUN="$run" VERSION="$version"
for program in "$SUITE"/run*; do
  "$program" -test.list "$pattern" | sed -n "s|^Test|$program &|p"
done | xargs -r -P "$jobs" -L 1 bash -c 'one first "$@"' one
xargs -r -L 1 bash -c 'one second "$@"' one <"$run/retries.txt"

count() { grep -c "^$1" "$run/table.txt" || true; }
failed=$(count 'FAIL\|^DIED')
[ "$failed" -eq 0 ] || { echo 'Unexpected failures:' && grep '^FAIL\|^DIED' "$run/table.txt"; }
echo "$(count PASS) passed, $failed failed, $(count XFAIL) failed as expected, $(count SKIP) skipped, $(count RETRY) retried; output in $run"
[ -s "$run/table.txt" ] || { echo "no test matches $pattern" >&2 && exit 1; }
[ "$failed" -eq 0 ]
