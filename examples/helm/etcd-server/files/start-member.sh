# Starts the member. The container of a removed member restarts, and must not rejoin just before its pod is deleted.
trap 'exit 0' TERM
ordinal=${POD##*-}
if [ "$ordinal" -ge "$REPLICAS" ]; then
  echo "$POD does not start, because the release has $REPLICAS members. To change that, use helm upgrade --set replicas=N."
  sleep 60 &
  wait
  exit
fi
# An interrupted scale-down leaves SCALING_TO behind. It therefore never stops a member, and only delays a join.
if [ "$ordinal" -ge "${SCALING_TO:-$REPLICAS}" ] &&
  members=$(ETCDCTL_ENDPOINTS=$FIRST_MEMBER_URL etcdctl member list 2>/dev/null) &&
  [ "${members#*"//$POD."}" = "$members" ]; then
  echo "$POD was removed by a scale-down to $SCALING_TO members. Unless its pod is deleted, it rejoins in $((REJOIN_DELAY_SECONDS + REJOIN_NOTICE_SECONDS)) seconds."
  sleep "$REJOIN_DELAY_SECONDS" &
  wait
  # The open port tells the hook of a repeated scale-down to wait for this member, and to remove it again.
  node --eval "net.createServer((socket) => socket.destroy()).listen(2379, '0.0.0.0')
    setTimeout(process.exit, $REJOIN_NOTICE_SECONDS * 1000)" &
  wait
fi
exec /opt/etcd-server/entrypoint "$@"
