#!/usr/bin/env bash
# Creates the hosts of the runbooks: m1, m2, m3, s1 and admin. Each has its own network namespace, and a layer over this
# machine's file system that takes all changes. Prints `ready`, and exits when its standard input closes.
# Run it as the first process of new mount, network and PID namespaces, so that nothing outlives it.
# Usage: hosts.sh DIRECTORY CHECKOUT NODE, where DIRECTORY is empty and CHECKOUT is built.
set -euo pipefail
directory=$1 checkout=$2 node=$3
[ "$$" -eq 1 ]
umask 022
declare -A addresses=([m1]=10.0.0.1 [m2]=10.0.0.2 [m3]=10.0.0.3 [s1]=10.0.0.4 [admin]=10.0.0.9)

mount -t tmpfs tmpfs "$directory"
mount -t tmpfs tmpfs /run
ln -s "$directory" /run/hosts
ip link add name switch up type bridge

for host in "${!addresses[@]}"; do
  ip netns add "$host"
  ip link add name "$host" up master switch type veth peer name eth0 netns "$host"
  ip -n "$host" address add "${addresses[$host]}/24" dev eth0
  ip -n "$host" link set eth0 up
  ip -n "$host" link set lo up

  root=$directory/$host
  mkdir "$root" "$root.changes" "$root.work"
  mount -t overlay overlay -o "lowerdir=/,upperdir=$root.changes,workdir=$root.work" "$root"
  mount -t proc proc "$root/proc"
  mount --rbind /dev "$root/dev"
  for empty in root run opt usr/local var/lib var/backups var/log etc/default etc/profile.d; do
    mount -t tmpfs -o mode=755 tmpfs "$root/$empty"
  done
  rm -rf "$root"/etc/{etcd,hosts,resolv.conf}
  for name in "${!addresses[@]}"; do echo "${addresses[$name]} $name"; done >"$root/etc/hosts"
  echo '127.0.0.1 localhost' >>"$root/etc/hosts"

  # This machine may have the user of Debian's etcd.
  sed -i '/^etcd:/d' "$root"/etc/{passwd,shadow,group,gshadow}
  mkdir -p "$root/etc/systemd/system" "$root/usr/local/checkout"
  mount --bind -o ro "$checkout" "$root/usr/local/checkout"
  cp -r "$(dirname "$0")/bin" "$root/usr/local/bin"
  touch "$root/usr/local/bin/node"
  mount --bind -o ro "$node" "$root/usr/local/bin/node"
done

echo ready
read -r _ || true
