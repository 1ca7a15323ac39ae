# shellcheck shell=bash disable=SC2154 # cluster.sh sets `here`.
# Starts, enters and stops the nodes of cluster.sh. Node N has the address 10.77.0.N, and its pods are in 10.244.N.0/24.

create_switch() {
  ip netns add "$SWITCH"
  ip -n "$SWITCH" link add bridge up type bridge
  # The nodes' default gateway, which forwards nothing.
  ip -n "$SWITCH" address add 10.77.0.254/24 dev bridge
}

connect_node() {
  local namespace=$PREFIX-n$1 other
  ip netns add "$namespace"
  ip -n "$SWITCH" link add name "n$1" up master bridge type veth peer name eth0 netns "$namespace"
  {
    echo 'link set lo up'
    echo "address add 10.77.0.$1/24 dev eth0"
    echo 'link set eth0 up'
    echo 'route add default via 10.77.0.254'
    for other in $(seq "$NODES_MAX"); do
      [ "$other" = "$1" ] || echo "route add 10.244.$other.0/24 via 10.77.0.$other"
    done
  } | ip -n "$namespace" -batch -
}

# The recorded process is the node's `unshare`. Comparing the network namespace guards against a reused process id.
is_running() {
  [ -e "$STATE/n$1/pid" ] && [ "/proc/$(<"$STATE/n$1/pid")/ns/net" -ef "/run/netns/$PREFIX-n$1" ]
}

on_node() {
  local pid
  is_running "$1" || fail "node $1 is not running"
  pid=$(<"$STATE/n$1/pid")
  nsenter --target "$pid" --net --mount --uts --ipc --pid="/proc/$pid/ns/pid_for_children" --wd="$PWD" "${@:2}"
}

start_node() {
  local directory=$STATE/n$1 archive archives deadline=$((SECONDS + 120))
  mkdir -p "$directory"
  connect_node "$1"
  setsid nsenter --net="/run/netns/$PREFIX-n$1" unshare --mount --uts --ipc --pid --fork --kill-child --mount-proc \
    "$here/node-init.sh" "$1" "$directory" "$PREFIX-n$1" </dev/null >"$directory/init.log" 2>&1 &
  echo $! >"$directory/pid"
  until is_running "$1" && [ -e "$directory/ready" ]; do
    if [ ! -e "/proc/$!" ] || [ "$SECONDS" -gt "$deadline" ]; then fail "node $1 did not start: $(<"$directory/init.log")"; fi
    sleep 0.2
  done
  mapfile -t archives <"$STATE/archives"
  for archive in "${archives[@]}"; do on_node "$1" ctr --namespace k8s.io images import "$archive" >/dev/null; done
}

stop_node() {
  local group deadline=$((SECONDS + 60))
  # The node's first process dies with `unshare`, and the kernel then kills the others.
  if is_running "$1"; then kill -KILL "$(<"$STATE/n$1/pid")"; fi
  if [ -e "$STATE/n$1/cgroups" ]; then
    while IFS=$'\t' read -r group _; do
      until [ ! -d "$group" ] || find "$group" -type d -delete 2>/dev/null; do
        [ "$SECONDS" -le "$deadline" ] || fail "the cgroup $group still has processes"
        sleep 0.2
      done
    done <"$STATE/n$1/cgroups"
  fi
  [ ! -e "/run/netns/$PREFIX-n$1" ] || ip netns delete "$PREFIX-n$1"
}
