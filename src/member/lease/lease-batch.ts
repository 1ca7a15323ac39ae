import type { ErrorCode } from '../../base/errors.js'
import type { LeaseId } from '../../base/ids.js'

/** How long a batch waits for its first result, and from then on for the remaining results, ms. */
const FIRST_RESULT_MS = 1000
const OTHER_RESULTS_MS = 20

type Failure<Code = ErrorCode> = { readonly kind: 'failed'; readonly code: Code }
type Served = { readonly kind: 'renewed' | 'found' }

/** Undefined if the follower must repeat the request. */
export type BatchResult<Result> = Result | Failure<'LEASE_NOT_FOUND'> | undefined

export interface LeaseBatchOptions<Result extends Served> {
  /** Renews one lease, or reads its TTL. */
  readonly serve: (id: LeaseId, done: (outcome: Result | Failure) => void) => void
  readonly later: (delayMs: number, work: () => void) => void
}

/**
 * Serves a follower's batch of leases on the leader. A slow request, such as one that waits for the
 * revoke of its lease, must not delay the others: like a failed one, it gets no result.
 */
export function serveLeaseBatch<Result extends Served>(
  { serve, later }: LeaseBatchOptions<Result>,
  ids: readonly LeaseId[],
  done: (results: readonly BatchResult<Result>[]) => void,
): void {
  const results = ids.map((): BatchResult<Result> => undefined)
  let pendingCount = ids.length
  let isDone = false
  const finish = (): void => {
    if (isDone) return
    isDone = true
    done(results)
  }
  for (const [at, id] of ids.entries()) {
    serve(id, (outcome) => {
      if (isDone) return
      if (outcome.kind !== 'failed') results[at] = outcome
      else if (outcome.code === 'LEASE_NOT_FOUND') results[at] = { ...outcome, code: outcome.code }
      if (--pendingCount === 0) finish()
      else if (pendingCount === ids.length - 1) later(OTHER_RESULTS_MS, finish)
    })
  }
  if (ids.length === 0) finish()
  else if (pendingCount === ids.length) later(FIRST_RESULT_MS, finish)
}
