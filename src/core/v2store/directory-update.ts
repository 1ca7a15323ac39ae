/**
 * A PUT with `prevExist=true` and no value changes or clears a directory's TTL. That works up to
 * etcd 3.4, and in clusters of only this program; etcd 3.5 and later fail such an entry without an
 * API error. The outcome must follow from the Raft log alone, so that etcd members and members of
 * this program keep identical trees.
 */
import { CLUSTER_VERSION_PATH } from '../../base/v2/paths.js'
import type { V2Operation } from '../../wire/v2-request.js'
import type { V2Store } from './store.js'

const NANOS_PER_MILLI = 1_000_000n
/**
 * Marker in the `Time` of a PUT, which etcd ignores there: the cluster has etcd members, so behave
 * as they do.
 */
const AS_ETCD = 1n

/** The request as it must be proposed in a cluster with etcd members. */
export const markForMixedCluster = (operation: V2Operation): V2Operation =>
  operation.PrevExist === true ? { ...operation, Time: AS_ETCD } : operation

/**
 * Whether a finer expiry would make the request behave as in etcd: it is not marked, and can be
 * meant to update a directory, judging by this member's tree.
 */
export const needsWholeMilliseconds = (store: V2Store, request: V2Operation): boolean =>
  request.Time !== AS_ETCD &&
  request.PrevExist === true &&
  request.Val === '' &&
  (request.Dir || store.peek(request.Path) === undefined)

/**
 * Whether the entry must behave as in etcd. An expiry with sub-millisecond precision was set by an
 * etcd member, because this program updates directories with whole milliseconds. An entry without
 * an expiry does not reveal its proposer, and is treated as this program's.
 */
const isAsEtcd = ({ Time, Expiration }: V2Operation): boolean =>
  Time === AS_ETCD || Expiration % NANOS_PER_MILLI !== 0n

/** Whether the cluster version in the tree is one in which directories cannot be updated. */
function isSince35(store: V2Store): boolean {
  const [major = 0, minor = 0] = (store.peek(CLUSTER_VERSION_PATH) ?? '').split('.').map(Number)
  return major > 3 || (major === 3 && minor >= 5)
}

/** Whether this update must fail if its target is a directory, as it does on etcd members. */
export const rejectsDirectoryUpdate = (store: V2Store, request: V2Operation): boolean =>
  request.Val === '' && isAsEtcd(request) && isSince35(store)
