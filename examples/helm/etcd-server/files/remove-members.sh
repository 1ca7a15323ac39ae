# Removes the members from ordinal SCALING_TO upwards, one at a time, while all pods still run. The quorum shrinks with
# each removal, so the remaining members keep it when Kubernetes deletes the pods.
set -u -o pipefail
if [ "${REPLICAS:-0}" -le "$SCALING_TO" ]; then
  echo 'No member has to be removed.'
  exit 0
fi

fail() {
  echo "$1" | tee /dev/termination-log
  exit 1
}

# Succeeds once the pod is neither a member nor about to become one.
remove() {
  local pod=$1 is_running=false members id status name peer_urls
  # The port is checked first: a process that starts later sees SCALING_TO, and does not join.
  if timeout 5 bash -c ': <"/dev/tcp/$1/2379"' probe "$pod.$SERVICE" 2>/dev/null; then is_running=true; fi
  members=$(etcdctl member list) || return 1
  while IFS=', ' read -r id status name peer_urls; do
    if [ "$status" = started ] && [ "$name" = "$pod" ]; then
      etcdctl member leave "$pod"
      return 1
    elif [ "$status" = unstarted ] && [[ "$name $peer_urls" = *"//$pod."* ]]; then
      etcdctl member remove "$id"
      return 1
    fi
  done <<<"$members"
  [ "$is_running" = false ]
}

until etcdctl endpoint health; do
  [ "$SECONDS" -lt 60 ] || fail 'No member was removed, because a member that would remain is unhealthy. Repair it first.'
  sleep 2
done
for ((ordinal = REPLICAS - 1; ordinal >= SCALING_TO; ordinal--)); do
  SECONDS=0
  until remove "$NAME-$ordinal"; do
    [ "$SECONDS" -lt 180 ] || fail "$NAME-$ordinal could not be removed. Check the cluster with etcdctl doctor."
    sleep 1
  done
done
echo "The cluster has been reduced to $SCALING_TO members."
