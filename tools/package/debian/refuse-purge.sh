# A pre-invoke hook of dpkg, installed when /var/lib/etcd is a mount point and holds the data of
# etcd-server-node. Purging Debian's etcd-server would remove all files in it.
[ "${DPKG_HOOK_ACTION:-}" = purge ] || exit 0
# The hook's shell is a child of dpkg, whose arguments name the packages.
dpkg=$PPID
while [ "$dpkg" -gt 1 ] && [ "$(cat "/proc/$dpkg/comm")" != dpkg ]; do
  dpkg=$(sed -n 's/^PPid:\t//p' "/proc/$dpkg/status")
done
names=$(tr '\0' '\n' <"/proc/$dpkg/cmdline")
state=$(dpkg-query -W -f '${db:Status-Want} ${db:Status-Status}' etcd-server 2>/dev/null) || exit 0
# With --pending, the purge request is in dpkg's database and not in its arguments.
case "$state" in
  *' not-installed') exit 0 ;;
  'purge '*) ;;
  *) printf '%s\n' "$names" | grep -Eq '^etcd-server(:.*)?$' || exit 0 ;;
esac
cat >&2 <<'END'
Purging etcd-server would delete the data of etcd: it lies in /var/lib/etcd, which is a file system of its own.
Mount that file system elsewhere first:
  systemctl stop etcd && umount /var/lib/etcd
  rm /var/lib/etcd-server-node/etcd && mkdir /var/lib/etcd-server-node/etcd
  (change /var/lib/etcd to /var/lib/etcd-server-node/etcd in /etc/fstab)
  systemctl daemon-reload && mount /var/lib/etcd-server-node/etcd && dpkg-reconfigure etcd-server-node
END
exit 1
