# What runs etcd's own test suites: shared by e2e.sh and robustness.sh.

# copy_suite VERSION NAME...: these parts of etcd's module of tests, in the working folder. Prints where the module is. It takes
# the other modules of etcd from the folders beside it: here from their own modules.
copy_suite() {
  local version=$1 source name
  shift
  source=$(go mod download -json "go.etcd.io/etcd/tests/v3@$version" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
  for name in go.mod go.sum "$@"; do
    cp -r "$source/$name" .
  done
  chmod -R u+w .
  sed -i '/^replace (/,/^)/d; /^toolchain /d' go.mod
  echo "$source"
}

# run_alone SECONDS PROGRAM ARGUMENT...: with a network of its own. What it leaves running ends with it.
run_alone() {
  local seconds=$1
  shift
  NO_COLOR=1 timeout --foreground --kill-after=5 "$seconds" \
    unshare --net --pid --fork --kill-child --mount-proc \
    bash -c 'ip link set lo up && exec "$@"' run_alone "$@"
}

# say_3.6 PROGRAM FILE: makes FILE, which runs PROGRAM and gives itself out as 3.6.17. The suites of 3.6 give a member the flags of
# the version that it says it is.
say_3.6() {
  cat >"$2" <<END
#!/bin/sh
[ "\$*" != --version ] || exec echo 'etcd Version: 3.6.17'
exec '$1' "\$@"
END
  chmod +x "$2"
}
