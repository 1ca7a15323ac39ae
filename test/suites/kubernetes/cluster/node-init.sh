#!/usr/bin/env bash
# The first process of a node, in its new namespaces. It gives the node private files, and then does the work of systemd.
# Usage: node-init.sh NODE DIRECTORY CGROUP_NAME
set -euo pipefail
readonly node=$1 directory=$2 name=$3
here=$(dirname "$(readlink -f "$0")")
[ $$ = 1 ] || { echo 'only cluster.sh may run this script, in new namespaces' >&2 && exit 2; }
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY

# Moves this process into a new cgroup of every hierarchy, below its current one, so that the caller's limits still apply.
enter_cgroups() {
  local controllers current mount group file
  while IFS=: read -r _ controllers current; do
    if [ -n "$controllers" ]; then
      mount=$(findmnt --noheadings --first-only --output TARGET --types cgroup --options "$controllers") || continue
    else
      mount=$(findmnt --noheadings --first-only --output TARGET --types cgroup2) || continue
    fi
    group=$mount${current%/}/$name
    mkdir -p "$group"
    printf '%s\t%s\t%s\n' "$group" "$mount" "$controllers" >>"$directory/cgroups"
    # With cgroup v1, a new cpuset is empty and accepts no process.
    if [[ ,$controllers, = *,cpuset,* ]]; then
      for file in cpuset.cpus cpuset.mems; do cat "${group%/*}/$file" >"$group/$file"; done
    fi
    echo $$ >"$group/cgroup.procs"
  done <<<"$(</proc/self/cgroup)"
}

mount_cgroups() {
  local mount controllers controller
  mount --types sysfs sysfs /sys
  mount --types tmpfs tmpfs /sys/fs/cgroup
  while IFS=$'\t' read -r _ mount controllers; do
    if [ -n "$controllers" ]; then
      mount --mkdir --types cgroup --options "$controllers" cgroup "$mount"
    else
      mount --mkdir --types cgroup2 cgroup2 "$mount"
    fi
  done <"$directory/cgroups"
  [ -e /sys/fs/cgroup/cgroup.controllers ] || return 0
  # With cgroup v2, a group can delegate controllers only if it has no processes of its own.
  mkdir /sys/fs/cgroup/init
  echo 1 >/sys/fs/cgroup/init/cgroup.procs
  for controller in $(</sys/fs/cgroup/cgroup.controllers); do echo "+$controller" >/sys/fs/cgroup/cgroup.subtree_control; done
}

mount_files() {
  local path copy
  mount --types tmpfs tmpfs /run
  for path in /var/lib /var/log /opt; do
    mkdir -p "$directory$path"
    mount --bind "$directory$path" "$path"
  done
  mkdir -p "$directory"/{etc,etc-work,sysctl}
  mount --types overlay --options "lowerdir=/etc,upperdir=$directory/etc,workdir=$directory/etc-work" overlay /etc
  # The kubelet writes these settings, which would affect the whole machine.
  for path in /proc/sys/{vm/{overcommit_memory,panic_on_oom},kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}}; do
    copy=$directory/sysctl/${path##*/}
    cat "$path" >"$copy"
    mount --bind "$copy" "$path"
  done
  mount --make-rshared /
}

configure() {
  hostname "n$node"
  echo 1 >/proc/sys/net/ipv4/ip_forward
  rm -rf /etc/{hosts,resolv.conf,machine-id,cni,kubernetes}
  mkdir -p /etc/cni/net.d /etc/kubernetes/manifests /opt/cni
  printf '127.0.0.1 localhost\n10.77.0.%s n%s\n' "$node" "$node" >/etc/hosts
  # Nothing listens there, so a lookup on the node fails at once.
  echo 'nameserver 127.0.0.1' >/etc/resolv.conf
  tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
  sed "s/@NODE@/$node/" "$here/pods.conflist" >/etc/cni/net.d/pods.conflist
  ln -s "$KUBE_DIR/debian/usr/lib/cni" /opt/cni/bin
}

# supervise NAME FILE COMMAND...: keeps a command running, from the time that FILE exists.
supervise() {
  while :; do
    if [ -e "$2" ]; then "${@:3}" >>"/var/log/$1.log" 2>&1 || true; fi
    sleep 1
  done &
}

run_kubelet() {
  # shellcheck disable=SC1091 # kubeadm writes the file.
  . /var/lib/kubelet/kubeadm-flags.env
  # shellcheck disable=SC2086 # The variable is a list of flags.
  kubelet $KUBELET_KUBEADM_ARGS --node-ip "10.77.0.$node" --config /var/lib/kubelet/config.yaml \
    --kubeconfig /etc/kubernetes/kubelet.conf --bootstrap-kubeconfig /etc/kubernetes/bootstrap-kubelet.conf
}

# A cgroup namespace has its root where its first process is, so the script enters the cgroups and then starts again.
if [ ! -e "$directory/cgroups" ]; then
  enter_cgroups
  exec unshare --cgroup "$0" "$@"
fi
mount_cgroups
mount_files
configure
supervise containerd / containerd --config "$here/containerd.toml"
supervise kubelet /var/lib/kubelet/kubeadm-flags.env run_kubelet
# The zeros keep kube-proxy from changing settings of the whole machine.
supervise kube-proxy "$directory/../kubeconfig" kube-proxy --kubeconfig "$directory/../kubeconfig" --proxy-mode nftables \
  --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 --conntrack-max-per-core 0 \
  --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
until ctr version >/dev/null 2>&1; do sleep 0.2; done
touch "$directory/ready"
# While it waits, bash also reaps the orphans of this namespace.
wait
