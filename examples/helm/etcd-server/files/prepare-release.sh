# Runs before an upgrade or rollback to SCALING_TO members. Fails if the change is unsafe, and otherwise removes the surplus
# members while their pods still run. It decides from the state of the cluster, so it can be interrupted and repeated.
# REPLICAS and HAS_JOIN_USER describe the current release. They are unset if there is none.
set -u -o pipefail
trap 'exit 1' TERM
current=${REPLICAS:-$SCALING_TO}

fail() {
  echo "$1"
  # Helm would reject upgrades, and Helm 3 would compute the next rollback from a revision that was never applied.
  echo "If this was a rollback, run this before any other Helm command: kubectl delete secret --namespace $NAMESPACE -l owner=helm,name=$RELEASE,status=pending-rollback"
  [ ! -e /dev/termination-log ] || echo "$1" >/dev/termination-log
  exit 1
}

is_listening() {
  timeout 5 bash -c ': <"/dev/tcp/$1/2379"' probe "$NAME-$1.$SERVICE" 2>/dev/null
}

# The metrics port needs neither a certificate nor a password, either of which this upgrade may be changing.
is_ready() {
  local request='GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n'
  local exchange='exec 3<>"/dev/tcp/$1/2381" && printf "$2" >&3 && cat <&3'
  [[ $(timeout 5 bash -c "$exchange" probe "$NAME-$1.$SERVICE" "$request" 2>/dev/null) = 'HTTP/1.1 200 '* ]]
}

# Prints the ordinals below $1 whose pods are not ready.
unready_ordinals() {
  for ((ordinal = 0; ordinal < $1; ordinal++)); do
    { is_ready "$ordinal" || echo "$ordinal"; } &
  done | sort -n
}

# A StatefulSet replaces its pods from the highest ordinal down, and waits for each one. It ignores the pods with lower
# ordinals, so a rollout is only safe if the unready pods are the highest ones. The state must last for SETTLE_SECONDS, or it
# may be a step of an earlier rollout that is still in progress.
check_rollout() {
  local count=$((current < SCALING_TO ? current : SCALING_TO)) unready previous=none since problem
  [ "$count" -gt 1 ] || return 0
  SECONDS=0
  while :; do
    # shellcheck disable=SC2207 # The output has only numbers.
    unready=($(unready_ordinals "$count"))
    [ "${unready[*]}" = "$previous" ] || since=$SECONDS
    previous=${unready[*]}
    if [ $((${unready[0]:-$count} + ${#unready[@]})) -ne "$count" ]; then
      problem="$NAME-${unready[0]} is not ready, and a rolling update would stop another member. Repair it first."
    elif [ $((SECONDS - since)) -lt "$SETTLE_SECONDS" ]; then
      problem="members are still restarting. Wait for: kubectl rollout status statefulset/$NAME"
    else
      return 0
    fi
    [ "$SECONDS" -lt "$TIMEOUT_SECONDS" ] || fail "Nothing was changed, because $problem"
    sleep 1
  done
}

# Prints "ORDINAL ID STATUS" for each member that will have no pod, highest ordinal first.
surplus_members() {
  local id status rest
  etcdctl member list | while IFS=', ' read -r id status rest; do
    if [[ $rest =~ //$NAME-([0-9]+)\.($NAME|$SERVICE): ]] && [ "${BASH_REMATCH[1]}" -ge "$SCALING_TO" ]; then
      echo "${BASH_REMATCH[1]} $id $status"
    fi
  done | sort -rn
}

# Removes one of the members in $1. One that is down goes first, because the quorum may depend on those that run.
remove_one() {
  local ordinal id status
  while read -r ordinal id status; do
    if [ "$status" = unstarted ] || ! is_listening "$ordinal"; then
      etcdctl member remove "$id"
      return
    fi
  done <<<"$1"
  etcdctl member leave "$NAME-${1%% *}"
}

is_surplus_pod_listening() {
  for ((ordinal = SCALING_TO; ordinal < current; ordinal++)); do
    if is_listening "$ordinal"; then return 0; fi
  done
  return 1
}

# The quorum shrinks with each removal, so the remaining members keep it when Kubernetes deletes the pods.
scale_down() {
  local surplus listening is_confirming=false
  SECONDS=0
  until etcdctl endpoint health; do
    [ "$SECONDS" -lt "$TIMEOUT_SECONDS" ] || fail 'No member was removed, because a member that would remain is unhealthy. Repair it first.'
    sleep 1
  done
  SECONDS=0
  while :; do
    # The ports are checked first: a pod that listens without being a member is about to join.
    listening=$(is_surplus_pod_listening && echo true)
    if surplus=$(surplus_members) && [ -z "$surplus$listening" ]; then
      [ "$is_confirming" = false ] || break
      # A pod that was starting during its removal has not opened its port yet.
      is_confirming=true
      sleep $((SETTLE_SECONDS / 4))
      continue
    fi
    is_confirming=false
    if [ -n "$surplus" ] && remove_one "$surplus"; then continue; fi
    [ "$SECONDS" -lt "$TIMEOUT_SECONDS" ] || fail 'A surplus member could not be removed. Check the cluster with etcdctl doctor.'
    sleep 1
  done
  echo "The cluster has been reduced to $SCALING_TO members."
}

if [ -z "${ETCDCTL_USER:-}" ] && [ "${HAS_JOIN_USER:-}" = true ]; then
  [[ $(etcdctl auth status) = *'Authentication Status: false'* ]] ||
    fail 'Nothing was changed, because this revision has no auth.secretName, and authentication is enabled or its status is unknown. Without the root password, a member that loses its volume cannot rejoin. Keep auth.secretName, or run etcdctl auth disable first.'
fi
# The Secret does not exist yet if this upgrade creates it.
[ -n "${ETCDCTL_PASSWORD:-}" ] || unset ETCDCTL_USER ETCDCTL_PASSWORD

check_rollout
if [ "$current" -gt "$SCALING_TO" ] || [ -n "$(surplus_members)" ]; then
  scale_down
else
  echo 'No member has to be removed.'
fi
