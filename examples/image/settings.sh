# Reads etcd's settings from its arguments, variables and configuration file.

# read_settings ARGUMENT...: stores one VARIABLE=VALUE line for each variable and then each flag.
read_settings() {
  given_settings=$(
    env | grep -a '^ETCD_' || true
    while [ $# -gt 0 ]; do
      case $1 in
        -*=*) printf '%s\n' "$1" ;;
        -*) case ${2--} in -*) printf '%s\n' "$1=true" ;; *) printf '%s\n' "$1=$2" ;; esac ;;
      esac
      shift
    done | sed -E 's/^--?([^=]*)/ETCD_\U\1/; :dash; s/^([^=]*)-/\1_/; t dash'
  )
}

# setting VARIABLE: the value of the variable or its flag; empty if neither is set.
setting() { printf '%s\n' "$given_settings" | sed -n "/^$1=./h; \${x; s/^[^=]*=//p}"; }

# unquoted_setting VARIABLE: the same without surrounding spaces and quotes, which etcd removes too.
unquoted_setting() { setting "$1" | sed -E "s/^\\s+|\\s+\$//g; s/^([\"'])(.*)\\1\$/\\2/"; }

# file_setting FILE KEY: the value of a key in YAML or JSON; empty if it is not set. Fails unless
# the key occurs at most once and has a simple value, so that no caller acts on a misread file.
file_setting() (
  [ -f "$1" ] && [ -r "$1" ] || exit 1
  # Drops YAML comments, quotes and blank lines, and joins each value's continuation lines.
  found=$(sed -E "/^[{]/!s/(^|\\s)#.*//; s/[\"'\\r]//g; /^\\s*\$/d; s/^\\s+([a-z0-9-]+ *:(\\s|\$))/\\1/" "$1" |
    sed -zE 's/\n[ \t]+/ /g' | tr -d '\000' | grep -aioE "(^|[^a-z/-])$2 *:[^,}]*") || exit 0
  found=$(printf %s "${found#*:}" | sed -E 's/^\s+|\s+$//g')
  case $found in *[!A-Za-z0-9_./-]* | null) exit 1 ;; esac
  printf '%s\n' "$found"
)

# starts_member ARGUMENT...: false for subcommands, --help, --version and --check-config.
starts_member() {
  case ${1:--} in [!-]*) return 1 ;; esac
  [ -z "$(setting 'ETCD_\(H\|HELP\)')" ] && [ "$(setting ETCD_VERSION)" != true ] || return 1
  # etcd has no variable for this flag.
  case " $* " in *-check-config\ * | *-check-config=true\ *) return 1 ;; esac
}
