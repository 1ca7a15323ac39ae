# Finds a member's data directory among the paths that etcd images use. Needs settings.sh.

IMAGE_DATA=/data/etcd
BITNAMI_DATA=/bitnami/etcd/data
BITNAMI_CONFIG=/opt/bitnami/etcd/conf/etcd.yaml
# The working directory of etcd's image. Its older versions and this image use /.
ETCD_IMAGE_HOME=/var/lib/etcd

fail() {
  echo "etcd: $*" >&2
  exit 1
}

# has_data DIRECTORY. An unreadable directory counts too: the member then reports its owner.
has_data() { [ -e "$1/member" ] || [ -e "$1/proxy" ] || { [ -d "$1" ] && [ ! -x "$1" ]; }; }

# on_volume PATH: whether the user mounted a writable volume at or above the path. The anonymous
# volume that every container gets at /data does not count.
on_volume() {
  awk -v path="$(realpath -ms "$1")/" '
    index(path, $5 "/") == 1 && length($5) >= longest {
      longest = length($5)
      sub(/\/_data$/, "", $4)
      sub(/.*\//, "", $4)
      isAnonymous = $5 == "/data" && length($4) == 64 && $4 ~ /^[0-9a-f]+$/
      found = $6 ~ /^rw/ && !isAnonymous
    }
    END { exit !found }' /proc/self/mountinfo
}

# matching TEST PATH...: the distinct paths that pass the test, one per line.
matching() (
  test=$1
  shift
  for path; do if "$test" "$path"; then printf '%s\n' "$path"; fi; done | sort -u
)

listed() { printf %s "$1" | sed -z 's/\n/ and /g'; }

# The name of etcd's default data directory.
default_directory() (
  name=$(unquoted_setting ETCD_NAME)
  printf '%s\n' "${name:-default}.etcd"
)

warn_not_on_volume() {
  echo "etcd: warning: $1 is not on a volume. To use the volume for $IMAGE_DATA, set the data directory." >&2
}

# select_data_directory PREFERRED FALLBACK: exports ETCD_DATA_DIR, or exits if the choice is unclear.
# PREFERRED is where existing containers of this image have their data, so data there always wins.
# Next come data at another image's path, an empty volume, and FALLBACK.
select_data_directory() {
  preferred=$1 fallback=$2 relative=$(default_directory)
  set -- "$IMAGE_DATA" "$BITNAMI_DATA" "/opt$BITNAMI_DATA" "$ETCD_IMAGE_HOME/$relative" "${PWD%/}/$relative"
  if has_data "$preferred"; then
    unused=$(matching on_volume "$@" | grep -vxF "$preferred") &&
      echo "etcd: warning: using the existing data in $preferred, not the volume for $(listed "$unused"). Set ETCD_DATA_DIR to choose." >&2
    export ETCD_DATA_DIR="$preferred"
    return
  fi
  [ ! -f $BITNAMI_CONFIG ] || fail "this image does not read $BITNAMI_CONFIG by default. Set ETCD_CONFIG_FILE to that path."

  # Members that can use etcd's default in / may share /data with others, so they skip IMAGE_DATA.
  [ "$fallback" != "/$relative" ] || shift
  candidates=$(matching has_data "$@")
  if [ -n "$candidates" ]; then
    candidates=$(matching on_volume "$preferred" && printf %s "$candidates")
  else
    # No image uses these paths by default, so the data may belong to another member.
    for path in $ETCD_IMAGE_HOME /etcd-data; do
      [ ! -e "$path/member" ] || fail "$path has a member's data, but no data directory is set. Set ETCD_DATA_DIR=$path, or another directory for a new member."
    done
    if on_volume "$preferred"; then candidates=$preferred; else candidates=$(matching on_volume "$@"); fi
  fi
  [ "$(printf '%s\n' "$candidates" | wc -l)" = 1 ] ||
    fail "cannot choose between the data directories $(listed "$candidates"). Set ETCD_DATA_DIR to one of them."
  if [ -z "$candidates" ] && on_volume $IMAGE_DATA; then warn_not_on_volume "$fallback"; fi
  export ETCD_DATA_DIR="${candidates:-$fallback}"
}

# exists_in_root PATH: whether the path is relative, and / contains its first component.
exists_in_root() (
  case $1 in '' | /*) exit 1 ;; esac
  path=$(realpath -ms --relative-to=/ "/$1")
  [ "$path" != . ] && [ -e "/${path%%/*}" ]
)

# belongs_in_home DATA-DIRECTORY: whether to resolve the path in ETCD_IMAGE_HOME instead of in /.
belongs_in_home() {
  case $1 in /*) return 1 ;; esac
  for test in has_data on_volume; do
    if $test "/$1"; then return 1; fi
    if $test "$ETCD_IMAGE_HOME/$1"; then return 0; fi
  done
  [ ! -w / ] && ! exists_in_root "$1"
}
