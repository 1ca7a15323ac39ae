# Selects a member's data directory among those of etcd images, or says what to change. Needs settings.sh.
IMAGE_DATA=/data/etcd BITNAMI_DATA=/bitnami/etcd/data BITNAMI_CONFIG=/opt/bitnami/etcd/conf/etcd.yaml
# The working directory of etcd's image. Its older versions and this image use /.
ETCD_IMAGE_HOME=/var/lib/etcd

fail() { printf 'etcd: %s\n' "$1" >&2 && exit 1; }
warn() { printf 'etcd: warning: %s\n' "$1" >&2; }
is_relative() { case $1 in '' | /*) false ;; esac; }
is_writable() { if [ -e "$1" ]; then [ -w "$1" ]; else is_writable "$(dirname "$1")"; fi; }
# An unreadable directory counts too, unless it is only a mount point: the member then reports its owner.
has_data() { [ -e "$1/member" ] || [ -e "$1/proxy" ] || case $1 in "$ETCD_IMAGE_HOME" | /etcd-data) false ;; *) [ -d "$1" ] && [ ! -x "$1" ] ;; esac; }
# Whether the path is relative, and / contains its first component.
exists_in_root() { is_relative "$1" && top=$(realpath -ms --relative-to=/ "/$1") && [ "$top" != . ] && [ -e "/${top%%/*}" ]; }

# is_on KIND PATH: tests the mount at or above the path, and sets $mount. Every container has an
# anonymous volume at /data. A tmpfs survives a restart only if it belongs to a pod or to the host.
is_on() {
  mount=$(awk -v path="$(realpath -ms "$2")/" 'index(path, $5 "/") == 1 && length($5) >= length(point) {
      point = $5; kind = / - tmpfs / && $4 == "/" && !ENVIRON["KUBERNETES_SERVICE_HOST"] ? "tmpfs" : "volume"
      sub(/\/_data$/, "", $4); sub(/.*\//, "", $4)
      if ($5 == "/data" && length($4) == 64 && $4 ~ /^[0-9a-f]+$/) kind = "anonymous"
      if ($6 !~ /^rw/) kind = "read-only"
    } END { print kind, point }' /proc/self/mountinfo) && [ "${mount%% *}" = "$1" ]
}
on_volume() { is_on volume "$1"; }
# The anonymous volume records the mounts, to tell a new volume from one that was always unused.
record_mounts() { cut -d ' ' -f 5 /proc/self/mountinfo 2>/dev/null >/data/.mounts || true; }
on_new_volume() { [ -s /data/.mounts ] && [ -r /data/.mounts ] && on_volume "$1" && ! grep -qxF "${mount#* }" /data/.mounts; }

# matching LIST TEST...: whether any path of a list such as a|b passes. Sets $found and $first.
matching() {
  list=$1 found='' IFS='|' && set -f && shift
  for path in $list; do case "|$found|" in *"|$path|"*) ;; *) if "$@" "$path"; then found=${found:+$found|}$path; fi ;; esac; done
  first=${found%%|*} && [ -n "$found" ]
}

# choose_directory MODE NAME: sets $choice and $verdict (serve, warn or stop) from the facts above.
# NAME is the data directory that was set (mode "relative"), or etcd's default (the other modes).
# A member prefers its $own paths, may take another $usable one, and heeds all $known ones.
choose_directory() {
  root=${PWD%/}/$2 home=$ETCD_IMAGE_HOME/$2 choice='' verdict=stop reason='the data directory is ambiguous'
  case $1 in entrypoint) own=$IMAGE_DATA ;; launcher) own=$root ;; file | relative) own="$root|$home" ;; esac
  usable="$own|$home|$BITNAMI_DATA|$root"
  # Members that can use etcd's default in / may share /data with others.
  is_writable / || usable="$usable|$IMAGE_DATA"
  known="$usable|/opt$BITNAMI_DATA|/data/$2|$IMAGE_DATA|/etcd-data|$ETCD_IMAGE_HOME"
  matching "$known" on_volume && volumes=$found || volumes=''
  case $1 in entrypoint | launcher) usable="$usable|/opt$BITNAMI_DATA" ;; relative) usable=$own known=$own ;; esac
  matching "$known" has_data && data=$found || data=''

  if matching "$own" has_data; then choice=$first
  elif [ -n "$data" ]; then if ! on_volume "${own%|*}" && matching "$usable" has_data && [ "$found" = "$first" ]; then choice=$first; fi
  elif matching "$own" on_volume; then choice=$first
  elif matching "$usable" on_volume; then [ "$found" != "$first" ] || choice=$first
  else
    choice=${own%|*}
    [ "$1" = entrypoint ] || is_writable "$root" || { [ "$1" != launcher ] && exists_in_root "$2"; } || choice=$home
    is_writable "$choice" || ! matching "$usable" is_on tmpfs || choice=$first
  fi
  if [ -z "$choice" ]; then return 0
  elif [ "$1" = file ] && [ "$choice" != "$root" ] && [ "$choice" != "$home" ]; then reason="the configuration file does not name $choice"
  elif [ -z "$volumes" ] || on_volume "$choice"; then verdict=serve
  elif matching "$data" on_volume; then reason="$choice is not on a volume, and $first has data too"
  elif matching "$volumes" on_new_volume; then reason="$choice is not on the new volume at ${mount#* }"
  elif is_on tmpfs "$choice"; then verdict=serve
  else verdict=warn; fi
}

# The member that creates IMAGE_DATA records its $name, unless that may change with the host name or pod.
belongs_to_other_member() {
  case $name:${KUBERNETES_SERVICE_HOST:+pod} in *"$(uname -n)"*:* | *:pod) return 1 ;; esac
  if mkdir -m 700 $IMAGE_DATA; then echo "$name" >/data/.member-name || return 1; fi
  owner=$(cat /data/.member-name) && [ "${owner:-$name}" != "$name" ]
} 2>/dev/null

# print_steps DIRECTORY: how to serve its data from a volume. `docker cp` also reads a stopped
# container. A running one is paused, because one with --rm would be deleted when it stops.
print_steps() {
  if on_volume "$1" && [ -z "$lost_wal" ]; then echo "  To serve the data in $1, set $key to $1." && return; fi
  if [ -n "$volumes" ]; then mounts='--volumes-from "$CONTAINER"' new=''; else mounts='-v "$VOLUME:/data"' new=yes; fi
  to=$target unpack="docker run --rm -i -u 0 $mounts --entrypoint sh \"\$IMAGE\" -ec 'test ! -e \"\$0/member\"; mkdir -p \"\$0\"; tar -xC \"\$0\"'"
  if [ -n "${KUBERNETES_SERVICE_HOST:-}" ]; then
    echo "  In a cluster, replace one member at a time. For a single member, stop its clients, set POD to this pod's name, and run:"
    echo "    kubectl exec \"\$POD\" -- sh -ec 'etcdctl snapshot save \"\$0\"; etcdutl snapshot restore \"\$0\" --data-dir \"\$1\"' '$1/copy.db' '$to'"
  else
    echo "  To serve the data in $1, set CONTAINER to this container's name${new:+ and VOLUME to a new volume name}, and run:"
    echo '    IMAGE=$(docker inspect -f "{{.Image}}" "$CONTAINER"); docker pause "$CONTAINER" || docker stop "$CONTAINER"'
    if on_volume "$1"; then to=$1; else echo "    docker cp \"\$CONTAINER:$1/.\" - | $unpack '$to' &&"; fi
    [ -z "$lost_wal" ] || echo "    docker cp \"\$CONTAINER:$lost_wal/.\" - | $unpack '$to/member/wal' &&"
    echo '    docker rm -f "$CONTAINER"'
  fi
  echo "  Then${new:+ mount that volume at /data,}${lost_wal:+ remove the WAL directory setting,} set $key to $to, and recreate the container."
}

# report_verdict: exits or warns with the steps. Their $target is on a volume, and has no data.
report_verdict() {
  target=${volumes%%|*} && [ -n "$target" ] && [ -z "$owner" ] || target=/data/$name.etcd
  if has_data "$target" || [ "$target:$verdict" = "$choice:serve" ]; then target=$target-new && on_volume "$target" || target=${target%-new}/new; fi
  if [ -z "$wal" ] || on_volume "$wal" || { [ "$verdict" = stop ] && [ ! -d "$wal" ]; }; then lost_wal=''; else lost_wal=$(realpath -ms "$wal"); fi
  [ "$verdict" != stop ] || fail "cannot start, because $reason. Set $key, but first copy any data that is not on a volume.
$(for each in $data; do print_steps "$each"; done; echo "  For a new, empty member, set $key to $target.")"
  if [ "$verdict" = warn ]; then lost=$choice; elif on_volume "$choice"; then lost=$lost_wal; else lost=''; fi
  [ -z "$lost" ] || { warn "$lost is not on your volume. Copy the data before you set $key or recreate the container." && print_steps "$choice" >&2; }
  for each in $data; do [ "$each" = "$choice" ] || ! on_volume "$each" || warn "the data in $each is not used. To serve it instead, set $key to it."; done
}

# prepare_member entrypoint|launcher ARGUMENT..., or file FILE: applies the choice, or exits.
prepare_member() {
  mode=$1 name=$(unquoted_setting ETCD_NAME) directory=$(unquoted_setting ETCD_DATA_DIR) wal=$(unquoted_setting ETCD_WAL_DIR) owner=''
  case " $* " in " file "*) key="data-dir in $2" ;; *' -data-dir'* | *' --data-dir'*) key=--data-dir ;; *) key=ETCD_DATA_DIR ;; esac
  if [ "$mode" = file ]; then
    wal=$(file_setting "$2" wal-dir) || true
    if ! directory=$(file_setting "$2" data-dir) || ! { name=$(file_setting "$2" name) || [ -n "$directory" ]; }; then
      ! on_volume $ETCD_IMAGE_HOME || warn "cannot read $key. A relative path would be under /, not on the volume at $ETCD_IMAGE_HOME."; return
    fi
  fi
  case $directory in /*) return 0 ;; ?*) mode=relative ;; esac
  name=${name:-default} && choose_directory "$mode" "${directory:-$name.etcd}"
  case $mode in entrypoint | launcher) [ ! -f $BITNAMI_CONFIG ] || has_data "$own" || fail "this image does not read $BITNAMI_CONFIG by default. Set ETCD_CONFIG_FILE to that path." ;; esac
  if [ "$mode:$verdict:$choice" = launcher:serve:$IMAGE_DATA ] && belongs_to_other_member; then verdict=stop reason="$choice belongs to the member $owner"; else owner=''; fi
  case $mode:$choice in
    file:"$home" | relative:"$home") cd $ETCD_IMAGE_HOME 2>/dev/null || fail "cannot access $ETCD_IMAGE_HOME. Change its owner, or start the container with --user $(stat -c %u $ETCD_IMAGE_HOME)." ;;
    file:* | relative:* | launcher:"$root") ;; # etcd's default needs no variable, which would conflict with an empty --data-dir.
    *) export ETCD_DATA_DIR="$choice" ;;
  esac
  # A relative WAL directory follows the data to etcd's working directory, unless it already has a place.
  if [ "$PWD:$choice" = "/:$home" ] && is_relative "$wal" && [ ! -d "$wal" ] && ! on_volume "$wal"; then wal_flag=--wal-dir=$ETCD_IMAGE_HOME/$wal && wal=${wal_flag#*=} && unset ETCD_WAL_DIR; fi
  report_verdict
  if is_on anonymous "$choice"; then record_mounts; fi
}
