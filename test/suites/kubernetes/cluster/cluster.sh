#!/usr/bin/env bash
# Runs a kubeadm cluster whose nodes are namespaces of this machine. The nodes have no route to other networks and no image
# registry. Needs root. Everything is stored in KUBE_DIR, by default /var/tmp/etcd-kubernetes.
#
# Usage: cluster.sh up NODES ARCHIVE...       start the cluster; the archives must include example.test/ours/etcd:3.7.0
#        cluster.sh join NODE [control-plane] add a node, numbered from 2 to 5
#        cluster.sh volumes NODE COUNT        add empty volumes; `up` adds five to each node
#        cluster.sh on NODE COMMAND...        run a command on a node
#        cluster.sh kubectl ARGUMENT...       run kubectl as the administrator
#        cluster.sh down                      stop the cluster, and delete everything but the downloads
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
export KUBE_DIR=${KUBE_DIR:-/var/tmp/etcd-kubernetes}
export PATH=$KUBE_DIR/bin:$PATH:/usr/sbin
readonly here STATE=$KUBE_DIR/state NODES_MAX=5
# Names the network namespaces and cgroups.
PREFIX=kube-$(cksum <<<"$KUBE_DIR" | cut -d ' ' -f 1)
readonly PREFIX SWITCH=$PREFIX-switch
# shellcheck source=nodes.sh
. "$here/nodes.sh"

fail() {
  echo "$*" >&2
  exit 1
}

admin() { on_node 1 kubectl --kubeconfig /etc/kubernetes/admin.conf --cache-dir /run/kubectl "$@"; }

# run_kubeadm NODE ARGUMENT...: prints the output only after a failure.
run_kubeadm() {
  local log=$STATE/n$1/kubeadm.log
  on_node "$1" kubeadm "${@:2}" >"$log" 2>&1 || fail "kubeadm $2 failed on node $1:"$'\n'"$(tail -n 30 "$log")"
}

# render FILE NODE: prints a template of this directory, with the values for a node.
render() {
  sed -e "s/@NODE@/$2/g" -e "s/@VERSION@/$(kubeadm version -o short)/" -e "s/@OPEN_FILES@/$(ulimit -Hn)/" \
    -e "s/@TOKEN@/$(<"$STATE/token")/" -e "s/@CERTIFICATE_KEY@/$(<"$STATE/certificate-key")/" "$here/$1"
}

join_node() {
  local config=$STATE/n$1/join.yaml
  [[ $1 -ge 2 && $1 -le $NODES_MAX ]] || fail "cannot add node $1: its number must be from 2 to $NODES_MAX"
  is_running "$1" || start_node "$1"
  render join.yaml "$1" >"$config"
  [ "${2:-}" = control-plane ] || sed -i '/^controlPlane:/,$d' "$config"
  run_kubeadm "$1" join --config "$config" --ignore-preflight-errors all
}

add_volumes() {
  local path
  mkdir -p "$STATE/n$1/var/lib/volumes"
  for _ in $(seq "$2"); do
    path=$STATE/n$1/var/lib/volumes/n$1-$(cat /proc/sys/kernel/random/uuid)
    mkdir "$path"
    sed -e "s/@NODE@/$1/" -e "s/@NAME@/${path##*/}/" "$here/volume.yaml"
  done | admin create --filename - >/dev/null
}

start_cluster() {
  local count=${1:?give the number of nodes} node
  [ ! -e "$STATE" ] || fail "$STATE exists already. Stop that cluster with: $0 down"
  "$here/install.sh"
  mkdir "$STATE"
  realpath -e "$KUBE_DIR"/images/*.tar "${@:2}" >"$STATE/archives"
  kubeadm token generate >"$STATE/token"
  kubeadm certs certificate-key >"$STATE/certificate-key"
  create_switch
  start_node 1
  render init.yaml 1 >"$STATE/n1/init.yaml"
  run_kubeadm 1 init --config "$STATE/n1/init.yaml" --upload-certs
  # Each node starts kube-proxy when this file appears.
  on_node 1 cp /etc/kubernetes/admin.conf "$STATE/kubeconfig"
  admin apply --filename "$here/addons.yaml" >/dev/null 2>"$STATE/addons.log" || fail "$(<"$STATE/addons.log")"
  admin --namespace kube-system scale deployment coredns --replicas 1
  admin --namespace kube-system delete pod --selector k8s-app=kube-dns --wait=false
  for node in $(seq "$count"); do
    [ "$node" = 1 ] || join_node "$node"
    add_volumes "$node" 5
  done
  admin wait --for condition=Ready nodes --all --timeout 5m
  admin --namespace kube-system rollout status deployment coredns --timeout 5m
}

stop_cluster() {
  local node
  for node in $(seq "$NODES_MAX"); do stop_node "$node"; done
  [ ! -e "/run/netns/$SWITCH" ] || ip netns delete "$SWITCH"
  rm -rf --one-file-system "$STATE"
}

case ${1:-} in
  up) start_cluster "${@:2}" ;;
  join) join_node "${@:2}" ;;
  volumes) add_volumes "${@:2}" ;;
  on) on_node "${@:2}" ;;
  kubectl) admin "${@:2}" ;;
  down) stop_cluster ;;
  *) sed -n '/^# Usage/,/^set/s/^# //p' "$0" >&2 && exit 2 ;;
esac
