# Runs etcdctl or etcdutl in the directory that its relative paths refer to.
# Needs data-directory.sh and prepare-member.sh.

is_file_in_home() { [ -f "$ETCD_IMAGE_HOME/$1" ]; }

# needs_root ROLE PATH: whether a path stays in / although the container's command moves to the volume.
needs_root() {
  exists_in_root "$2" || return 1
  if has_data "/$2" || on_volume "/$2"; then return 0; fi
  case $1 in
    --wal-dir) [ -d "/$2" ] ;;
    *-dir | --to) false ;;
    *) [ -e "/$2" ] || [ ! -d "$ETCD_IMAGE_HOME/${2%/*}" ] ;;
  esac
}

# read_word WORD: sets its $value, and its $role: the flag that the value belongs to, "argument" or "flag".
read_word() {
  case $flag:$1 in
    :--*=*) role=${1%%=*} value=${1#*=} ;;
    # The next word does not belong to these flags.
    :-- | :--debug | :--hex | :--insecure-* | :--skip-* | :--mark-* | :--accept-* | :--with-v3 | :--force | :--no-sync | :-[!-]?*)
      role=flag value=$1
      ;;
    :-*) role=flag value=$1 flag=$1 ;;
    *) role=${flag:-argument} value=$1 flag='' ;;
  esac
}

# run_tool ARGUMENT...: the output of a container's command would be removed with the container, so that
# command moves to a volume at ETCD_IMAGE_HOME. But a script looks for the output in /.
run_tool() {
  case $$:$(readlink "/proc/$PPID/exe") in
    1:* | *init) caller=container ;;
    *sh) caller=script ;;
    *) caller=other ;;
  esac
  # NAME.etcd is the default target of a restore.
  paths=$(printf '%s\n' *.etcd "${ETCDCTL_CACERT:-}" "${ETCDCTL_CERT:-}" "${ETCDCTL_KEY:-}")
  matching "$ETCD_IMAGE_HOME$NL/data$NL/bitnami/etcd$NL$BITNAMI_DATA$NL/etcd-data" on_volume || true
  volume=$first moves=false
  if [ "$caller:$volume" = container:$ETCD_IMAGE_HOME ] && [ -x $ETCD_IMAGE_HOME ]; then moves=true; fi
  # A relative socket path would not follow.
  case "$* ${ETCDCTL_ENDPOINTS:-}" in *unix://[!/]* | *unixs://[!/]* | *unix:[!/]* | *unixs:[!/]*) moves=false ;; esac

  words='' flag='' command='' output='' name=default
  for word; do
    read_word "$word"
    case $command:$role in
      :argument)
        command=$word
        case ${program##*/}:$word in etcdutl:* | *:snapshot | *:backup) ;; *) moves=false ;; esac
        ;;
      snapshot:argument) command=snapshot-$word ;;
      *:--name) name=$value ;;
      *:argument | *-dir | *-file | *:--to | *cert | *:--key | *:--against | *:--html)
        paths=$paths$NL$value
        if $moves && needs_root "$role" "$value"; then word=${word%"$value"}/$value; fi
        case $command:$role in
          snapshot-save:argument | *restore:--data-dir | rescue:--data-dir | *:--backup-dir | *:--to) output=$value ;;
        esac
        ;;
    esac
    words=$words$NL$value
    shift
    set -- "$@" "$word"
  done
  if [ "$command:$output:$flag" = snapshot-restore:: ]; then
    output=$name.etcd
    if $moves && needs_root --data-dir "$output"; then set -- "$@" "--data-dir=/$output"; fi
  fi

  if $moves; then
    for each in ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY; do
      if needs_root '' "$(printenv $each)"; then export "$each=/$(printenv $each)"; fi
    done
    cd $ETCD_IMAGE_HOME
  elif [ ! -w / ]; then
    matching "$paths" exists_in_root || cd $ETCD_IMAGE_HOME 2>/dev/null || true
  elif [ "$volume" = $ETCD_IMAGE_HOME ] && [ "$caller" != script ]; then
    # Here any word may be a path. A job under `docker exec` must not leave its previous snapshot stale.
    if [ "$caller" = container ] || matching "$words" is_file_in_home; then
      matching "$paths$NL$words" exists_in_root || cd $ETCD_IMAGE_HOME 2>/dev/null || true
    fi
  fi
  if [ -n "$volume" ] && is_relative "$output" && ! on_volume "$output"; then
    problem="$(realpath -ms "$output") is not on your volume, and is lost with the container."
    warn "$problem To write to the volume, use an absolute path, or pass -w $volume to Docker."
  fi
  exec "$program" "$@"
}
