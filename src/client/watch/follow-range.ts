import { sleep } from '../../platform/timers.js'
import type { Event, KeyValue } from '../../wire/mvccpb.js'
import { RangeRequest } from '../../wire/rpc.js'
import type { CoreClient } from '../client.js'
import { ClientError } from '../client-error.js'
import { deadlineOf, withDeadline } from '../deadline.js'
import type { Bounds } from '../keys.js'
import { pages } from '../reads.js'
import { recoveryOf } from '../recovery.js'
import { cancellationError } from './changes.js'
import { FAILOVER, type Watch } from './watch.js'

/** Bounds of the exponential backoff before the keys are listed again. */
const BACKOFF_MS_MIN = 100
const BACKOFF_MS_MAX = 2000

export interface RangeFollower {
  readonly client: CoreClient
  readonly bounds: Bounds
  /** Timeout of each request. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
  /** Receives all keys. `watch` delivers the later changes. */
  readonly onListed: (kvs: readonly KeyValue[], revision: number, watch: Watch) => void
  /** Receives the events of one or more whole revisions. */
  readonly onEvents: (events: readonly Event[]) => void
  /** Receives each failure that is retried. */
  readonly onRetry: (error: ClientError) => void
}

/**
 * Lists and watches a range until the signal aborts. Rejects after a permanent failure.
 *
 * It lists again after every interruption. A resumed watch cannot tell when it has caught up, nor
 * recognize a restored cluster that has already passed its former revision.
 */
export async function followRange(follower: RangeFollower): Promise<void> {
  const { client, bounds, signal } = follower
  let backoffMs = BACKOFF_MS_MIN
  while (!signal.aborted) {
    const watch = client.watch(bounds, { ...FAILOVER, signal })
    watch.disableResume()
    try {
      const listedAt = await listAfter(watch, follower)
      backoffMs = BACKOFF_MS_MIN
      for await (const response of watch) {
        if (response.canceled) throw cancellationError(response)
        follower.onEvents(response.events.filter(({ kv }) => (kv?.modRevision ?? 0) > listedAt))
      }
    } catch (thrown) {
      const error = ClientError.from(thrown)
      if (signal.aborted) return
      // The watch or the call has already logged in again if it could.
      if (['login', 'end'].includes(recoveryOf(error.message, error.status))) throw error
      follower.onRetry(error)
    } finally {
      watch.cancel()
    }
    await sleep(backoffMs * (0.5 + Math.random()), signal)
    backoffMs = Math.min(backoffMs * 2, BACKOFF_MS_MAX)
  }
}

/** Lists the keys once the watch is established, so that no change falls between the two. */
async function listAfter(watch: Watch, follower: RangeFollower): Promise<number> {
  const { client, bounds, timeoutMs, signal } = follower
  const created = await withDeadline(deadlineOf({ timeoutMs }), watch.created())
  if (created?.canceled === true) throw cancellationError(created)
  const kvs: KeyValue[] = []
  let listedAt = 0
  const callOptions = { timeoutMs, signal, requireLeader: true }
  for await (const page of pages(client, { request: RangeRequest.create(bounds), callOptions })) {
    listedAt ||= page.header?.revision ?? 0
    kvs.push(...page.kvs)
  }
  follower.onListed(kvs, listedAt, watch)
  return listedAt
}
