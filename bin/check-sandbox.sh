# Sourced by bin/etcd under systemd. Some settings of a unit kill Node.js before it runs any JavaScript, and leave only a
# signal number or a native stack trace. So this shell tries an empty program first.

# check_sandbox NODE PROGRAM: if NODE is killed, names the setting to change and exits.
check_sandbox() {
  # The trial omits NODE_OPTIONS, which can load code or wait for a debugger. This option would change the result.
  case ${NODE_OPTIONS:-} in *jitless*) return 0 ;; esac
  # shellcheck disable=SC3045 # dash and BusyBox have this option too.
  trial=$(exec 2>/dev/null; ulimit -c 0; NODE_OPTIONS='' NODE_EXTRA_CA_CERTS='' "$1" -e '' </dev/null >/dev/null; echo $?)
  [ "${trial:-0}" -gt 128 ] || return 0
  case $(kill -l "$trial") in
    SYS) reason='a system call that it needs is forbidden. Add SystemCallFilter=@system-service @pkey and SystemCallErrorNumber=EPERM to the systemd unit' ;;
    TRAP | ILL) reason='V8 cannot allocate executable memory. Set MemoryDenyWriteExecute=no in the systemd unit, and remove any LimitAS or LimitDATA' ;;
    *) return 0 ;;
  esac
  echo "$2: Node.js cannot start, because $reason." >&2
  exit 1
}
