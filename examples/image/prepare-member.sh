# Applies the choice of a data directory, and prints the steps if data and volumes disagree.
# Needs settings.sh and data-directory.sh.

BITNAMI_CONFIG=/opt/bitnami/etcd/conf/etcd.yaml
REMOVE_WAL_SETTING=' remove the WAL directory setting,'
wal_flag=''

fail() {
  printf 'etcd: %s\n' "$1" >&2
  exit 1
}
warn() { printf 'etcd: warning: %s\n' "$1" >&2; }

enter_home() {
  cd $ETCD_IMAGE_HOME 2>/dev/null ||
    fail "cannot access $ETCD_IMAGE_HOME. Change its owner, or start the container with --user $(stat -c %u $ETCD_IMAGE_HOME)."
}

quoted() { printf "'%s'" "$(printf %s "$1" | sed "s/'/'\\\\''/g")"; }

# plan_wal DIRECTORY: sets $copied_wal if its WAL must be copied, and the $wal_step that changes the setting.
# Prints a caution if the directory may have used another WAL than its own.
plan_wal() {
  copied_wal='' wal_step=''
  if [ -z "$wal" ]; then return 0; fi
  # The chosen directory uses the configured WAL, even if it still has an older one.
  if [ "$1" != "$choice" ] && [ -d "$1/member/wal" ]; then
    wal_step=$REMOVE_WAL_SETTING
    on_volume "$1" || copied_wal=$lost_wal
    # Nothing shows which of two WALs is the current one.
    if [ "$(realpath -ms "$wal")" != "$1/member/wal" ] && [ -n "$(find "$wal/" -maxdepth 1 -type f -name '*.wal' 2>/dev/null)" ]; then
      echo "  If $1 last ran with the WAL in $wal, its own WAL lacks the latest writes. In that case, put the WAL from $wal on a volume, and keep using it."
    fi
  elif [ -n "$lost_wal" ]; then
    copied_wal=$lost_wal
  elif [ "$1" = "$home" ] && is_relative "$given_wal" && { [ -n "$wal_flag" ] || [ -d "$ETCD_IMAGE_HOME/$given_wal" ]; }; then
    # An absolute data directory ends the move to etcd's working directory.
    wal_step=" set the WAL directory to $ETCD_IMAGE_HOME/$given_wal,"
  fi
}

# print_copy FROM TO: the command that copies a directory out of the container, unless TO has data.
print_copy() {
  script='mkdir -p "$0"; if ls "$0" | grep -qE "^member$|^[0-9a-f-]{33}[.]wal$"; then echo "$0 already has data"; exit 1; fi; tar -xC "$0"'
  printf '    docker cp "$CONTAINER":%s - | ' "$(quoted "$1/.")"
  printf 'docker run --rm -i -u 0 %s --entrypoint sh "$IMAGE" -ec %s %s &&\n' "$mounts" "'$script'" "$(quoted "$2")"
}

# print_steps DIRECTORY: how to serve its data from a volume, by copying it to $target if necessary.
print_steps() {
  plan_wal "$1"
  if on_volume "$1" && [ -z "$copied_wal" ]; then
    echo "  To serve the data in $1,$wal_step set $key to $1."
    return
  fi
  to=$target mounts='--volumes-from "$CONTAINER"' new=''
  if [ -z "$volumes" ]; then mounts='-v "$VOLUME:/data"' new=yes; fi
  if [ -n "${KUBERNETES_SERVICE_HOST:-}" ]; then
    # The restore creates a new WAL.
    wal_step=${wal:+$REMOVE_WAL_SETTING}
    script='etcdctl snapshot save "$0"; etcdutl snapshot restore "$0" --data-dir "$1"'
    echo "  In a cluster, replace one member at a time. For a single member, stop its clients, set POD to this pod's name, and run:"
    printf '    kubectl exec "$POD" -- sh -ec %s %s %s\n' "'$script'" "$(quoted "$1/copy.db")" "$(quoted "$to")"
  else
    echo "  To serve the data in $1, set CONTAINER to this container's name${new:+ and VOLUME to a new volume name}, and run:"
    echo '    IMAGE=$(docker inspect -f "{{.Image}}" "$CONTAINER")'
    # A running container is paused, because one with --rm would be deleted when it stops.
    echo '    docker pause "$CONTAINER" || [ "$(docker inspect -f "{{.State.Paused}}" "$CONTAINER")" = true ] || docker stop "$CONTAINER"'
    if is_on volume "$1"; then to=$1; else print_copy "$1" "$to"; fi
    if [ -n "$copied_wal" ]; then
      # The data directory may contain a directory or a link named wal.
      print_copy "$copied_wal" "$to/current-wal"
      wal_step=${wal_step:- set the WAL directory to $to/current-wal,}
    fi
    echo '    docker rm -f "$CONTAINER" || { docker unpause "$CONTAINER"; false; }'
  fi
  echo "  If that succeeds,${new:+ mount that volume at /data,}$wal_step set $key to $to, and recreate the container."
}

# report_verdict: exits or warns with the steps.
report_verdict() {
  # The steps lead to a directory that is on a volume, and has no data.
  target=${volumes%%"$NL"*}
  target=${target:-/data/$name.etcd}
  # Members with different relative directories may share the volume.
  if [ "$mode:$target" = relative:$IMAGE_DATA ]; then target=/data/$(basename "$root"); fi
  if has_data "$target" || [ "$target:$verdict" = "$choice:serve" ]; then
    if is_on volume "$target-new"; then target=$target-new; else target=$target/new; fi
  fi
  lost_wal=''
  if [ -n "$wal" ] && ! on_volume "$wal" && ! is_on tmpfs "$wal" && { [ "$verdict" != stop ] || [ -d "$wal" ]; }; then
    lost_wal=$(realpath -ms "$wal")
  fi

  if [ "$verdict" = stop ]; then
    fail "$(
      echo "cannot start, because $reason. Set $key, but first copy any data that is not on a volume."
      for each in $data; do print_steps "$each"; done
      echo "  For a new, empty member, set $key to $target."
    )"
  fi
  lost=''
  if [ "$verdict" = warn ]; then lost=$choice; elif is_on volume "$choice"; then lost=$lost_wal; fi
  if [ -n "$lost" ]; then
    # Only a member that already has data keeps serving, so that the steps can copy it.
    if ! has_data "$choice" && ! is_proxy; then
      remedy="Set $key to $target."
      [ "$verdict" = warn ] || remedy='Remove the WAL directory setting, or set it to an absolute path on a volume.'
      fail "cannot start, because $lost is not on your volume, and would be lost with the container. $remedy"
    fi
    warn "$lost is not on your volume. Copy the data before you set $key or recreate the container."
    print_steps "$choice" >&2
  fi
  for each in $data; do
    if [ "$each" != "$choice" ] && on_volume "$each"; then
      warn "the data in $each is not used. To serve it instead, set $key to it."
    fi
  done
}

# prepare_member entrypoint|launcher ARGUMENT..., or file FILE: applies the choice, or exits.
# The caller passes $wal_flag to etcd, if it is set.
prepare_member() {
  mode=$1
  name=$(unquoted_setting ETCD_NAME)
  directory=$(unquoted_setting ETCD_DATA_DIR)
  wal=$(unquoted_setting ETCD_WAL_DIR)
  proxy_mode=$(unquoted_setting ETCD_PROXY)
  # The setting that the messages name.
  case " $* " in
    ' file '*) key="data-dir in $2" ;;
    *' -data-dir'* | *' --data-dir'*) key=--data-dir ;;
    *) key=ETCD_DATA_DIR ;;
  esac
  if [ "$mode" = file ]; then
    wal=$(file_setting "$2" wal-dir) || true
    proxy_mode=$(file_setting "$2" proxy) || true
    if ! directory=$(file_setting "$2" data-dir) || ! { name=$(file_setting "$2" name) || [ -n "$directory" ]; }; then
      if on_volume $ETCD_IMAGE_HOME; then
        warn "cannot read $key. A relative path would be under /, not on the volume at $ETCD_IMAGE_HOME."
      fi
      return 0
    fi
  fi
  case $directory in
    /*) return 0 ;;
    ?*) mode=relative ;;
  esac
  name=${name:-default}
  choose_directory "$mode" "${directory:-$name.etcd}"
  # A proxy has no data to lose, so it keeps etcd's default.
  if [ "$mode:$verdict" = launcher:stop ] && is_proxy && [ -w / ]; then return 0; fi

  if [ "$mode" = file ] || [ "$mode" = relative ]; then
    if [ "$choice" = "$home" ]; then enter_home; fi
  elif [ -f $BITNAMI_CONFIG ] && ! has_data "$own"; then
    fail "this image does not read $BITNAMI_CONFIG by default. Set ETCD_CONFIG_FILE to that path."
  # etcd's default needs no variable, which would conflict with an empty --data-dir.
  elif [ "$mode:$choice" != "launcher:$root" ]; then
    export ETCD_DATA_DIR="$choice"
  fi
  given_wal=$wal
  # A relative WAL directory follows the data to etcd's working directory, unless it already has a place.
  if [ "$PWD:$choice" = "/:$home" ] && is_relative "$wal" && [ ! -d "$wal" ] && ! on_volume "$wal"; then
    wal=$ETCD_IMAGE_HOME/$wal
    wal_flag=--wal-dir=$wal
    unset ETCD_WAL_DIR
  fi
  report_verdict
  # In the data directory itself, the record would keep a restore from using it.
  if is_on anonymous "$choice" && [ "$(realpath -ms "$choice")" != /data ]; then record_mounts; fi
}
