# Sourced by bin/etcd when a service manager waits for READY=1. systemd accepts that only from the process that it started,
# unless the unit has NotifyAccess=all, and Node.js cannot send it. So this shell starts the member in the background, waits
# until it is ready, and then executes systemd-notify, which makes the member the service's main process.
#
# The member's parent is an intermediate shell (`keep`). When that exits, the member becomes a child of systemd, which waits
# only for its own children when it stops a service.

# Whether this process may exit before the member. A container stops with its first process, and a script that runs etcd
# continues when etcd exits. In those cases the member runs in this process and notifies systemd itself.
may_hand_over() {
  [ "$$" -ne 1 ] && [ -z "${container:-}" ] && [ "${SYSTEMD_EXEC_PID:-$$}" = "$$" ] &&
    [ -r "/proc/$$/task/$$/children" ] && command -v systemd-notify >/dev/null
}

# The member, as the only child of the intermediate shell.
the_member() { cat "/proc/$!/task/$!/children" 2>/dev/null; }

hand_over() {
  member=$(the_member)
  kill -s USR1 $!
  wait $!
  # shellcheck disable=SC2086 # The kernel ends the number with a space.
  exec systemd-notify --ready MAINPID=$member
}

# keep COMMAND...: exits with the command, or on SIGUSR1, and leaves other signals to the command.
keep() {
  trap 'exit 0' USR1
  trap : HUP INT QUIT TERM USR2
  "$@" <&9 9<&- &
  await $!
  exit "$code"
}

# await PROCESS: sets `code`. A signal to this shell interrupts `wait` while the process still runs.
await() {
  while :; do
    code=0
    wait "$1" || code=$?
    kill -0 "$1" 2>/dev/null || return 0
  done
}

# start_member COMMAND...: returns only where this process is to run the command itself.
start_member() {
  may_hand_over || return 0
  # The member signals that it is ready.
  trap hand_over USR1
  for signal in HUP INT QUIT TERM USR2; do
    # shellcheck disable=SC2064 # Expand the signal's name now.
    trap "kill -s $signal \$(the_member) 2>/dev/null" "$signal"
  done
  export NOTIFY_LAUNCHER=$$
  # A background command reads /dev/null, unless it gets another descriptor.
  exec 9<&0
  keep "$@" &
  await $!
  # The member exited before it was ready: exit in the same way.
  if [ "$code" -gt 128 ]; then
    signal=$((code - 128))
    trap - "$signal"
    kill "-$signal" $$
  fi
  exit "$code"
}
