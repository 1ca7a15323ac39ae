import { AUTH_NAMESPACE } from '../../base/v2/paths.js'
import { NODE_BYTES } from '../../core/v2store/tree.js'
import type { KeyOperation } from './key-request.js'
import type { V2Outcome, V2Source } from './source.js'

/**
 * A write up to this size does not count against the quota of the event history. Such writes cannot
 * fill the history, and they evict its large events.
 */
const SMALL_WRITE_BYTES = 1024
/** Extra space for users and roles, so that v2 authentication can still be enabled. */
const AUTH_RESERVE_BYTES = 64 * 1024

const EXHAUSTED =
  'etcdserver: too many requests: anonymous v2 writes have used their share of memory; ' +
  'delete v2 keys, write as a v2 user, or raise --memory-limit'

/**
 * Proposes for callers without a v2 user. While v3 authentication is enabled, they can grow the
 * tree and the event history to `bytesMax` each, which leaves memory for authenticated writes.
 * `onAccepted` receives the size of each write that fits.
 */
export function proposeWithinQuota(
  source: V2Source,
  bytesMax: () => number,
  onAccepted?: (bytes: number) => void,
): V2Source['propose'] {
  let inflightBytes = 0

  function fits({ Path, Val }: KeyOperation, bytes: number): boolean {
    const store = source.store()
    const isSmall = Path.length + Val.length <= SMALL_WRITE_BYTES
    // Small updates that do not grow a value, such as heartbeats and TTL refreshes, continue when
    // the quota is used up.
    if (isSmall && Val.length <= (store.peek(Path)?.length ?? -1)) return true
    const usedBytes = Math.max(store.treeBytes, isSmall ? 0 : store.historyBytes())
    const reserveBytes = Path.startsWith(AUTH_NAMESPACE) ? AUTH_RESERVE_BYTES : 0
    return usedBytes + inflightBytes + bytes <= bytesMax() + reserveBytes
  }

  return (operation, done, client) => {
    const { Method, Path, Val } = operation
    const isLimited = source.isV3AuthEnabled() && (Method === 'PUT' || Method === 'POST')
    if (!isLimited) return source.propose(operation, done, client)
    // Every element of the path may become a node.
    const bytes = Path.split('/').length * NODE_BYTES + Path.length + Val.length
    if (!fits(operation, bytes)) return done({ kind: 'failed', reason: EXHAUSTED })
    onAccepted?.(bytes)
    inflightBytes += bytes
    const release = (outcome: V2Outcome): void => {
      inflightBytes -= bytes
      done(outcome)
    }
    source.propose(operation, release, client)
  }
}
