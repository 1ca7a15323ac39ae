# Starts the member, unless the release is being scaled down to exclude it. Its container restarts after the member was
# removed, and would otherwise join the cluster again.
replicas=${SCALING_TO:-$REPLICAS}
if [ "${POD##*-}" -lt "$replicas" ]; then exec /opt/etcd-server/entrypoint "$@"; fi
echo "$POD does not start, because the release has $replicas members. To change that, use helm upgrade --set replicas=N."
trap 'exit 0' TERM
sleep 60 &
wait
