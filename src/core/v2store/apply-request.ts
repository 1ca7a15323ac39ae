/** Applies committed v2 entries to the v2 store, by etcd's rules. */
import type { MemberId } from '../../base/ids.js'
import { CLUSTER_VERSION_PATH, parseMemberAttributesPath } from '../../base/v2/paths.js'
import type { V2Operation } from '../../wire/v2-request.js'
import { rejectsDirectoryUpdate } from './directory-update.js'
import type { V2Event } from './event.js'
import type { UpdateOptions, V2Result } from './operations.js'
import type { V2Store } from './store.js'

/** A request about the cluster rather than user keys. The membership changes the tree for these. */
export type ClusterRequest =
  | {
      readonly kind: 'member-attributes'
      readonly memberId: MemberId
      /** JSON: `{"name":"n1","clientURLs":["…"]}`. */
      readonly attributes: string
    }
  | { readonly kind: 'cluster-version'; readonly version: string }

export type V2ApplyResult =
  | V2Result
  | ClusterRequest
  | { readonly kind: 'synced'; readonly expired: readonly V2Event[] }
  /** `etcdserver: unknown method`, reported as error 300. */
  | { readonly kind: 'unknown-method' }
  /** A failure for which etcd's store has no API error. `reason` is the cause of error 300. */
  | { readonly kind: 'failed'; readonly reason: string }

/**
 * The cluster request in an unconditional PUT; undefined for a request about keys. The caller
 * applies it to the membership. It has no result: the proposer waits only for the entry.
 */
export function clusterRequestOf(request: V2Operation): ClusterRequest | undefined {
  const isPlainPut =
    request.Method === 'PUT' &&
    request.PrevExist === undefined &&
    request.PrevIndex === 0 &&
    request.PrevValue === ''
  if (!isPlainPut) return undefined
  const memberId = parseMemberAttributesPath(request.Path)
  if (memberId !== undefined) {
    return { kind: 'member-attributes', memberId, attributes: request.Val }
  }
  if (request.Path !== CLUSTER_VERSION_PATH) return undefined
  return { kind: 'cluster-version', version: request.Val }
}

function update(store: V2Store, request: V2Operation, options: UpdateOptions): V2ApplyResult {
  const failure = rejectsDirectoryUpdate(store, request)
    ? store.failDirectoryUpdate(request.Path)
    : undefined
  return failure === undefined ? store.update(options) : { kind: 'failed', reason: failure }
}

function put(store: V2Store, request: V2Operation, nowMs: number): V2ApplyResult {
  const options = {
    path: request.Path,
    nowMs,
    value: request.Val,
    isDirectory: request.Dir,
    expirationNs: request.Expiration,
    refresh: request.Refresh === true,
    prevValue: request.PrevValue,
    prevIndex: request.PrevIndex,
  }
  const isCompared = request.PrevIndex > 0 || request.PrevValue !== ''
  if (request.PrevExist === false) return store.create({ ...options, isUnique: false })
  if (isCompared) return store.compareAndSwap(options)
  return request.PrevExist === true ? update(store, request, options) : store.set(options)
}

/**
 * Applies one v2 request. `nowMs` (wall clock, Unix milliseconds) affects only the displayed TTLs:
 * expiry times and the time of a SYNC are in the entry. A cluster request changes nothing here, and
 * is returned for the membership to apply.
 */
export function applyV2Request(store: V2Store, request: V2Operation, nowMs: number): V2ApplyResult {
  const cluster = clusterRequestOf(request)
  if (cluster !== undefined) return cluster
  const { Path: path, Dir: isDirectory, Recursive: isRecursive } = request
  switch (request.Method) {
    case 'POST':
      return store.create({
        path,
        nowMs,
        value: request.Val,
        isDirectory,
        isUnique: true,
        expirationNs: request.Expiration,
      })
    case 'PUT':
      return put(store, request, nowMs)
    case 'DELETE': {
      const { PrevIndex: prevIndex, PrevValue: prevValue } = request
      if (prevIndex > 0 || prevValue !== '') {
        return store.compareAndDelete({ path, nowMs, prevIndex, prevValue })
      }
      return store.delete({ path, nowMs, isDirectory, isRecursive })
    }
    case 'QGET':
      // etcd and earlier releases propose these. No client of this member waits for the children.
      return store.getNode({ path, nowMs })
    case 'SYNC':
      return {
        kind: 'synced',
        expired: store.deleteExpiredKeys(request.Time, nowMs, request.Sorted),
      }
    default:
      return { kind: 'unknown-method' }
  }
}
