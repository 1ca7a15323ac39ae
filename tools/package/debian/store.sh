# Sourced by the maintainer scripts. The data is in this package's own directory, and /var/lib/etcd is a symlink to it, because
# Debian's etcd-server deletes /var/lib/etcd when it is purged, which may be long after this package replaced it.
own=/var/lib/etcd-server-node
store=$own/etcd
usual=/var/lib/etcd
# shellcheck disable=SC2034 # postinst uses it.
settings=/etc/default/etcd
guard=/etc/dpkg/dpkg.cfg.d/etcd-server-node

# Whether a file system is mounted there or below: then nothing can be moved.
is_mounted() { cut -d ' ' -f 5 /proc/self/mountinfo | grep -Eq "^$1(/|\$)"; }
is_empty() { [ -z "$(ls -A "$1")" ]; }

# Creates the user etcd, with the UID and GID of existing data. Purging etcd-server removes the user too.
add_user() {
  if getent passwd etcd >/dev/null; then return; fi
  uid=$(stat -L -c %u "$store/." 2>/dev/null || echo 0)
  gid=$(stat -L -c %g "$store/." 2>/dev/null || echo 0)
  if ! getent group etcd >/dev/null; then
    if [ "$gid" = 0 ] || getent group "$gid" >/dev/null; then groupadd --system etcd; else groupadd --system --gid "$gid" etcd; fi
  fi
  if [ "$uid" = 0 ] || getent passwd "$uid" >/dev/null; then uid=; fi
  useradd --system ${uid:+--uid "$uid"} --gid etcd --home-dir "$usual" --no-create-home --shell /usr/sbin/nologin etcd
}

# Moves what is in /var/lib/etcd into the package's folder: within one file system this takes no time.
take_store() {
  install -d -m 755 "$own"
  rm -f "$guard"
  if [ -L "$usual" ]; then
    # The administrator's own symlink points elsewhere. Record its target, because the purge removes the link.
    [ "$(readlink -f "$usual")" = "$(readlink -f "$store")" ] || ln -sfn "$(readlink -f "$usual")" "$store"
  elif is_mounted "$usual"; then
    ln -sfn "$usual" "$store"
    guard_store
    return
  elif [ -d "$usual" ]; then
    if [ -d "$store" ] && is_empty "$usual"; then rmdir "$usual"; else move_store; fi
  fi
  if [ ! -e "$store" ]; then
    rm -f "$store"
    install -d -m 700 -o etcd -g etcd "$store"
  fi
  [ -e "$usual" ] || ln -sfn "$(readlink "$store" || echo "$store")" "$usual"
}

move_store() {
  if [ -L "$store" ]; then
    rm "$store"
  elif [ -e "$store" ]; then
    aside="$own/etcd-before-$(date +%Y%m%d%H%M%S)"
    mv -T "$store" "$aside"
    echo "etcd continues with the data in $usual. Older data of this package is now in $aside" >&2
  fi
  mv -T "$usual" "$store"
  chown etcd:etcd "$store"
}

# A file system mounted at /var/lib/etcd cannot be moved, and the purge would empty it. A dpkg hook prevents the purge.
guard_store() {
  cp /usr/lib/etcd-server/debian/refuse-purge.sh "$own/"
  echo "pre-invoke=[ ! -e $own/refuse-purge.sh ] || sh $own/refuse-purge.sh" >"$guard"
}
