import type { LeaseId } from '../../base/ids.js'
import type { KeepAliveResult } from '../ports.js'
import type { LeaseKeeper } from './lease-keeper.js'

/** How long a batch waits for its first result, and from then on for the remaining results, ms. */
const FIRST_RESULT_MS = 1000
const OTHER_RESULTS_MS = 20

export interface LeaseBatchOptions {
  readonly renew: LeaseKeeper['renew']
  readonly later: (delayMs: number, work: () => void) => void
}

/**
 * Renews a follower's batch of leases on the leader. A slow renewal, such as one that waits for the
 * revoke of its lease, must not delay the others: like a failed one, it gets no result.
 */
export function serveLeaseBatch(
  { renew, later }: LeaseBatchOptions,
  ids: readonly LeaseId[],
  done: (results: readonly (KeepAliveResult | undefined)[]) => void,
): void {
  const results = ids.map((): KeepAliveResult | undefined => undefined)
  let pendingCount = ids.length
  let isDone = false
  const finish = (): void => {
    if (isDone) return
    isDone = true
    done(results)
  }
  for (const [at, id] of ids.entries()) {
    renew(id, (outcome) => {
      if (isDone) return
      if (outcome.kind === 'renewed') results[at] = outcome
      else if (outcome.code === 'LEASE_NOT_FOUND') results[at] = { ...outcome, code: outcome.code }
      if (--pendingCount === 0) finish()
      else if (pendingCount === ids.length - 1) later(OTHER_RESULTS_MS, finish)
    })
  }
  if (ids.length === 0) finish()
  else if (pendingCount === ids.length) later(FIRST_RESULT_MS, finish)
}
