# Checks that the cluster has the expected voters, that each one is healthy, and that a write commits. No key is changed.
set -eu -o pipefail
members=$(etcdctl member list)
echo "$members"
voters=$(grep -c ', started, .*, false$' <<<"$members")
if [ "$voters" -ne "$REPLICAS" ] || [ "$(wc -l <<<"$members")" -ne "$REPLICAS" ]; then
  echo "The cluster must have exactly $REPLICAS members, and all of them must be voters."
  exit 1
fi
etcdctl endpoint health --cluster
lease=$(etcdctl lease grant 60 | cut -d ' ' -f 2)
etcdctl lease revoke "$lease"
