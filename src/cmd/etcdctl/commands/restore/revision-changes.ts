/** Reads the history of a range with a watch that ends by itself. */

import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { revision as asRevision } from '../../../../base/ids.js'
import { CommandFailure } from '../../../../cli/command-failure.js'
import { bareReason } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { FAILOVER, Watch } from '../../../../client/watch/watch.js'
import type { StoreEvent } from '../../../../core/mvcc/store-event.js'
import type { KeyRange } from '../../../../key-restore/key-store.js'
import { monotonicMs, sleep } from '../../../../platform/timers.js'
import type { Event } from '../../../../wire/mvccpb.js'
import type { WatchResponse } from '../../../../wire/rpc.js'
import { wireRange } from '../../session/grpc-store.js'
import type { Session } from '../../session/session.js'

/** A member ignores a progress request while the watch is catching up, so it is repeated. */
const POLL_INTERVAL_MS = 50

/** What the WAL archive knows about a revision. */
export interface Authorship {
  readonly timeMs: number
  /** Empty without authentication. */
  readonly user: string
  /** Whether a lease expired, or was revoked by root or without authentication. */
  readonly isLeaseEnd: boolean
}

/** What one revision did in a range. */
export interface RevisionChange extends Partial<Authorship> {
  readonly revision: number
  readonly puts: number
  /** The puts that created a key. */
  readonly creations: number
  readonly deletions: number
  /** The first deleted key, or else the first key. */
  readonly sampleKey: string
  readonly keys: string[]
}

export interface HistoryRequest {
  readonly range: KeyRange
  /** The first and the last revision to read. */
  readonly first: number
  readonly last: number
  /** Called if the history continues only at a later revision. */
  readonly onCompacted: (oldest: number) => void
}

/** The cluster's revision, by a read that needs permission only for the range. */
export async function currentRevision(session: Session, range: KeyRange): Promise<number> {
  const { key } = wireRange(range)
  return (await session.call(METHODS.range, { key, countOnly: true })).header?.revision ?? 0
}

/** Yields the revisions that changed the range, in order and in chunks. */
export async function* revisionChanges(
  session: Session,
  { range, first, last, onCompacted }: HistoryRequest,
): AsyncGenerator<readonly RevisionChange[], void, void> {
  const client = await session.client()
  let start: number | undefined = first
  while (start !== undefined && start <= last) {
    const watch = client.watch({ ...wireRange(range), startRevision: asRevision(start) }, FAILOVER)
    start = undefined
    for await (const response of responsesOf(session, watch, range)) {
      const { events, compactRevision, canceled, cancelReason, header } = response
      if (compactRevision > 0) {
        onCompacted(compactRevision)
        start = compactRevision
        break
      }
      if (canceled) throw new CommandFailure(bareReason(cancelReason) || 'the watch was cancelled')
      yield changesOf(events.flatMap(keyChangeOf)).filter(({ revision }) => revision <= last)
      if ((events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0) >= last) return
    }
  }
}

/**
 * The responses of a watch, with progress notifications whenever it is quiet. Without reliable
 * notifications, they end after `--command-timeout` of silence. Throws if the cluster is down.
 */
async function* responsesOf(
  session: Session,
  watch: Watch,
  range: KeyRange,
): AsyncGenerator<WatchResponse, void, void> {
  const responses = watch[Symbol.asyncIterator]()
  const silenceMsMax = session.flags.number('command-timeout')
  let next: Promise<IteratorResult<WatchResponse, void>> | undefined
  let heardMs = monotonicMs()
  try {
    for (;;) {
      next ??= responses.next()
      const received = await Promise.race([next, sleep(POLL_INTERVAL_MS)]).catch((error) => {
        throw session.failureOf(error)
      })
      if (received !== undefined) {
        if (received.done === true) return
        next = undefined
        yield received.value
        heardMs = monotonicMs()
        continue
      }
      const isSilent = monotonicMs() - heardMs > silenceMsMax
      if (isSilent) {
        await currentRevision(session, range)
        heardMs = monotonicMs()
      }
      if (await Watch.hasReliableProgress(watch)) await watch.requestProgress()
      else if (isSilent && watch.isEstablished) {
        session.console.err(
          'Warning: this endpoint does not report the end of the history, so it was assumed ' +
            'after --command-timeout without events.\n',
        )
        return
      }
    }
  } finally {
    next?.catch(() => undefined)
    watch.cancel()
  }
}

type KeyChange = Pick<StoreEvent, 'type' | 'key' | 'modRevision' | 'isCreate'>

function keyChangeOf({ type, kv }: Event): KeyChange | [] {
  if (kv === undefined) return []
  const { key, modRevision, version } = kv
  const change = { key: latin1FromBytes(key), modRevision, isCreate: version === 1 }
  return { type: type === 'DELETE' ? type : 'PUT', ...change }
}

/** The events must be all that their revisions have in the range. */
export function changesOf(events: readonly KeyChange[]): RevisionChange[] {
  const changes: { -readonly [Field in keyof RevisionChange]: RevisionChange[Field] }[] = []
  for (const { type, key, modRevision: revision, isCreate } of events) {
    let change = changes.at(-1)
    if (change?.revision !== revision) {
      change = { revision, puts: 0, creations: 0, deletions: 0, sampleKey: key, keys: [] }
      changes.push(change)
    }
    change.keys.push(key)
    if (type === 'PUT') change.puts++
    else if (change.deletions++ === 0) change.sampleKey = key
    if (isCreate) change.creations++
  }
  return changes
}
