# Sourced by the launchers of etcdctl, if it may run a command. Node.js resets ignored signals, raises the limit of open
# files and hides inherited descriptors, and dash drops variables with unusual names. So this records them for the
# command: see src/cmd/etcdctl/session/inheritance.ts.

# Prints PID:OPEN_FILES:IGNORED_SIGNALS:DESCRIPTORS:ENVIRONMENT. Without /proc, the signals and the environment are empty.
print_inheritance() {
  ignored='' descriptors='' variables=''
  if [ -r "/proc/$$/environ" ]; then
    while read -r name value; do
      if [ "$name" = SigIgn: ]; then ignored=$value; fi
    done <"/proc/$$/status"
    variables=$(base64 2>/dev/null <"/proc/$$/environ")
    # Linux limits one variable to 128 KiB.
    [ "${#variables}" -lt 120000 ] || variables=''
  fi
  for path in /dev/fd/*; do
    # The list also has the shell's own descriptors: of this directory, and of its script.
    # shellcheck disable=SC3013 # dash and BusyBox have this operator too.
    if [ -e "$path" ] && ! [ "$path" -ef "$0" ]; then descriptors="$descriptors ${path##*/}"; fi
  done
  # shellcheck disable=SC3045 # dash and BusyBox have this option too.
  echo "$$:$(ulimit -S -n):$ignored:$descriptors:$variables"
}

# The first launcher of this process has the original state.
case ${INHERITED_STATE:-} in
  "$$":*) ;;
  *)
    INHERITED_STATE=$(print_inheritance)
    export INHERITED_STATE
    if { /bin/sh -c 'kill -s HUP $$'; } 2>/dev/null; then export SIGHUP_IGNORED=1; fi
    ;;
esac
