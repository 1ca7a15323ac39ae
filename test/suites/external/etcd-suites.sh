# Functions for running external test suites, shared by e2e.sh, robustness.sh and other-projects.sh.

# copy_suite VERSION NAME...: copies these parts of etcd's tests module into the working directory, and prints the module's path.
# Removes the replace directives, so that etcd's other modules are downloaded instead of taken from sibling directories.
copy_suite() {
  local version=$1 source name
  shift
  source=$(go mod download -json "go.etcd.io/etcd/tests/v3@$version" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
  [ -n "$source" ] || { echo "cannot download go.etcd.io/etcd/tests/v3@$version" >&2 && return 1; }
  for name in go.mod go.sum "$@"; do
    cp -r "$source/$name" .
  done
  chmod -R u+w .
  sed -i '/^replace (/,/^)/d; /^toolchain /d' go.mod
  echo "$source"
}

# run_isolated SECONDS PROGRAM ARGUMENT...: runs a program in its own network and PID namespaces, so that its children exit with it.
run_isolated() {
  local seconds=$1
  shift
  NO_COLOR=1 timeout --foreground --kill-after=5 "$seconds" \
    unshare --net --pid --fork --kill-child --mount-proc \
    bash -c 'ip link set lo up && exec "$@"' run_isolated "$@"
}

# report_as_3.6 PROGRAM FILE: writes a wrapper FILE that runs PROGRAM but reports version 3.6.17. The 3.6 suites choose a member's
# flags by the version it reports.
report_as_3.6() {
  cat >"$2" <<END
#!/bin/sh
[ "\$*" != --version ] || exec echo 'etcd Version: 3.6.17'
exec '$1' "\$@"
END
  chmod +x "$2"
}
