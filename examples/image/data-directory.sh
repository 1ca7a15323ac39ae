# Chooses a member's data directory from three facts: which paths have data, are on volumes, and are writable.

IMAGE_DATA=/data/etcd
BITNAMI_DATA=/bitnami/etcd/data
# The working directory of etcd's image. Its older versions and this image use /.
ETCD_IMAGE_HOME=/var/lib/etcd
# Separates the paths of a list.
NL='
'

# has_data DIRECTORY. An unreadable directory counts too, because the member then reports its owner.
has_data() {
  if [ -e "$1/member" ] || [ -e "$1/proxy" ]; then return 0; fi
  # These are often only mount points.
  case $1 in "$ETCD_IMAGE_HOME" | /etcd-data) return 1 ;; esac
  [ -d "$1" ] && [ ! -x "$1" ]
}

is_proxy() { case ${proxy_mode:-} in on | readonly) ;; *) false ;; esac; }
is_relative() { case $1 in '' | /*) false ;; esac; }
is_writable() { if [ -e "$1" ]; then [ -w "$1" ]; else is_writable "$(dirname "$1")"; fi; }

# exists_in_root PATH: whether the path is relative, and / contains its first component.
exists_in_root() (
  is_relative "$1" || exit 1
  path=$(realpath -ms --relative-to=/ "/$1")
  [ "$path" != . ] && [ -e "/${path%%/*}" ]
)

# is_on KIND PATH: tests the mount at or above the path, and sets $mount_point. Every container has an
# anonymous volume at /data. A tmpfs survives a restart if it belongs to a pod or to the host.
# Docker mounts its own ones whole, and by default with noexec. Without that option, the owner is unknown.
is_on() {
  mount=$(awk -v path="$(realpath -ms "$2")/" '
    index(path, $5 "/") == 1 && length($5) >= length(point) {
      point = $5
      kind = "volume"
      if (/ - tmpfs / && $4 == "/" && !ENVIRON["KUBERNETES_SERVICE_HOST"]) kind = $6 ~ /noexec/ ? "tmpfs" : "ram-disk"
      sub(/\/_data$/, "", $4)
      sub(/.*\//, "", $4)
      if ($5 == "/data" && length($4) == 64 && $4 ~ /^[0-9a-f]+$/) kind = "anonymous"
      if ($6 !~ /^rw/) kind = "read-only"
    }
    END { print kind, point }' /proc/self/mountinfo) || return 1
  mount_point=${mount#* }
  [ "${mount%% *}" = "$1" ]
}
# A member may choose a RAM disk, but no step copies data to one.
on_volume() { is_on volume "$1" || [ "${mount%% *}" = ram-disk ]; }

# The anonymous volume records the mounts, to tell a new volume from one that was always unused.
record_mounts() { cut -d ' ' -f 5 /proc/self/mountinfo 2>/dev/null >/data/.mounts || true; }
on_new_volume() {
  [ -s /data/.mounts ] && [ -r /data/.mounts ] && on_volume "$1" && ! grep -qxF "$mount_point" /data/.mounts
}

# matching LIST TEST...: whether any path of the list passes. Sets $found to those, and $first.
# From then on, unquoted variables are split into lines and not expanded as patterns.
matching() {
  list=$1 found='' IFS=$NL
  set -f
  shift
  for path in $list; do
    case $NL$found$NL in *"$NL$path$NL"*) continue ;; esac
    if "$@" "$path"; then found=${found:+$found$NL}$path; fi
  done
  first=${found%%"$NL"*}
  [ -n "$found" ]
}

# choose_directory MODE NAME: sets $choice, $verdict (serve, warn or stop), and the $reason for a stop.
# In the mode "relative", NAME is the data directory that was set. Otherwise it is etcd's default, and the
# mode says how the member starts: with the "entrypoint", with only the "launcher", or with a "file".
choose_directory() {
  root=${PWD%/}/$2 home=$ETCD_IMAGE_HOME/$2
  # A member prefers its own paths, may take another usable one, and must not overlook any known one.
  case $1 in
    entrypoint) own=$IMAGE_DATA ;;
    launcher) own=$root ;;
    file | relative) own=$root$NL$home ;;
  esac
  preferred=${own%"$NL"*}
  usable=$own$NL$home$NL$BITNAMI_DATA$NL$root
  # Members that can use etcd's default in / may share /data with others.
  is_writable / || usable=$usable$NL$IMAGE_DATA
  known=$usable$NL/opt$BITNAMI_DATA$NL/data/$2$NL$IMAGE_DATA$NL/etcd-data$NL$ETCD_IMAGE_HOME
  # The name alone proves nothing here: /data/member may be the data directory of another member.
  [ ! -d /data/member/snap ] || is_proxy || matching "$known" has_data || known=$known$NL/data
  matching "$known" is_on volume || true
  volumes=$found
  case $1 in
    entrypoint | launcher) usable=$usable$NL/opt$BITNAMI_DATA ;;
    relative) usable=$own known=$own ;;
  esac
  matching "$known" has_data || true
  data=$found

  # Existing data comes first, then an empty volume, then a default. Of several usable paths, none is chosen.
  choice=''
  if matching "$own" has_data; then
    choice=$first
  elif [ -n "$data" ]; then
    if ! on_volume "$preferred" && matching "$usable" has_data && [ "$found" = "$first" ]; then choice=$first; fi
  elif matching "$own" on_volume; then
    choice=$first
  elif matching "$usable" on_volume; then
    if [ "$found" = "$first" ]; then choice=$first; fi
    if ! is_writable "$first" && is_on tmpfs "$preferred"; then choice=$preferred; fi
  else
    choice=$preferred
    if [ "$1" != entrypoint ] && ! is_writable "$root"; then
      if [ "$1" = launcher ] || ! exists_in_root "$2"; then choice=$home; fi
    fi
    if ! is_writable "$choice" && matching "$usable" is_on tmpfs; then choice=$first; fi
  fi

  verdict=stop
  if [ -z "$choice" ]; then
    reason='the data directory is ambiguous'
  elif [ "$1" = file ] && [ "$choice" != "$root" ] && [ "$choice" != "$home" ]; then
    reason="the configuration file does not name $choice"
  elif [ -z "$volumes" ] || on_volume "$choice"; then
    verdict=serve
  elif matching "$data" on_volume; then
    reason="$choice is not on a volume, and $first has data too"
  elif matching "$volumes" on_new_volume; then
    reason="$choice is not on the volume that was just added"
  elif is_on tmpfs "$choice"; then
    verdict=serve
  else
    verdict=warn
  fi
}
