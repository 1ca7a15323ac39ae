/** Encodes and sends the responses of /v2/keys. */

import { Quoter } from '../../base/format/go-json.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { encodeV2Error, type V2Error, v2HttpStatus } from '../../base/v2/errors.js'
import { KEYS_NAMESPACE } from '../../base/v2/paths.js'
import { encodeV2Event, isCreation, type V2Event } from '../../core/v2store/event.js'
import type { IndexHeaders, Reply } from '../../net/http1/response/reply.js'
import { type HeaderList, JSON_TYPE } from '../../net/http1/response/send.js'
import { EventText, valueLengthOf } from './event-text.js'
import { ListingResponse, WHOLE_VALUE_LENGTH_MAX } from './listing-response.js'
import type { V2Source } from './source.js'

/** Actions whose nodes `noValueOnSuccess` leaves out. */
const WRITES: ReadonlySet<string> = new Set(['set', 'create', 'update', 'compareAndSwap'])

/** Strips the internal namespace from the path in an error: `/1/a` → `/a`. */
const shownCause = (cause: string): string =>
  cause.startsWith(KEYS_NAMESPACE) ? cause.slice(KEYS_NAMESPACE.length) : cause

/** Sends a v2 error with its HTTP status and index header. */
export function sendV2Error(reply: Reply, headers: HeaderList, error: V2Error): void {
  const shown = { ...error, cause: shownCause(error.cause) }
  const more = ['Content-Type', JSON_TYPE, 'X-Etcd-Index', String(error.index)]
  reply.send(v2HttpStatus(error), headers, more, `${encodeV2Error(shown)}\n`)
}

/** Sends a v2 event with its index headers. Long values are sent while they are quoted. */
export function sendV2Event(
  reply: Reply,
  headers: HeaderList,
  event: V2Event,
  options: Readonly<{ source: V2Source; budget: MemoryBudget; noValueOnSuccess: boolean }>,
): void {
  const { source, budget } = options
  const isBare = options.noValueOnSuccess && WRITES.has(event.action)
  const status = isCreation(event) ? 201 : 200
  const indexes = indexesOf(event, source)
  const sendWhole = (): void => {
    const quoter = new Quoter()
    const body = isBare ? `{"action":"${event.action}"}\n` : eventLine(event, quoter)
    reply.sendWithIndexes(status, headers, indexes, { body, isAscii: quoter.isAscii })
  }
  // The audit log needs the status of a write even if the client has left.
  if (isBare || valueLengthOf(event) <= WHOLE_VALUE_LENGTH_MAX || reply.socket.destroyed) {
    sendWhole()
    return
  }
  // The write has been applied, so its client must not get a rejection.
  const onOutcome = (outcome: string): void => {
    if (outcome === 'rejected') sendWhole()
  }
  const listing = new EventText(event)
  new ListingResponse({ status, reply, headers, indexes, listing, budget, onOutcome }).start()
}

/** The index headers of a response that begins now. */
export const indexesOf = (event: Pick<V2Event, 'etcdIndex'>, source: V2Source): IndexHeaders => ({
  etcdIndex: event.etcdIndex,
  raftIndex: source.raftIndex(),
  term: source.term(),
})

/**
 * Encodes an event as one line. As in etcd, it omits the refresh flag. Afterwards `quoter` reports
 * whether the line is ASCII.
 */
export function eventLine(event: V2Event, quoter = new Quoter()): string {
  const shown = event.refresh ? { ...event, refresh: false } : event
  return `${encodeV2Event(shown, KEYS_NAMESPACE, quoter)}\n`
}
