/** Encodes and sends the responses of /v2/keys. */

import { Quoter } from '../../base/format/go-json.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { encodeV2Error, type V2Error, v2HttpStatus } from '../../base/v2/errors.js'
import { KEYS_NAMESPACE } from '../../base/v2/paths.js'
import {
  encodeV2Event,
  isCreation,
  type V2Event,
  V2EventChunks,
  type V2NodeView,
} from '../../core/v2store/event.js'
import type { IndexHeaders, Reply } from '../../net/http1/response/reply.js'
import { type HeaderList, JSON_TYPE } from '../../net/http1/response/send.js'
import { CHUNK_LENGTH, writePaced } from './paced-text.js'
import type { V2Source } from './source.js'

/** Actions whose nodes `noValueOnSuccess` leaves out. */
const WRITES: ReadonlySet<string> = new Set(['set', 'create', 'update', 'compareAndSwap'])

/** Approximate memory of one node of a listing, which shares its strings with the v2 store. */
const LISTED_NODE_BYTES = 160
/** A longer value is sent in chunks. */
const WHOLE_VALUE_LENGTH_MAX = 4 * CHUNK_LENGTH

/** Strips the internal namespace from the path in an error: `/1/a` → `/a`. */
const shownCause = (cause: string): string =>
  cause.startsWith(KEYS_NAMESPACE) ? cause.slice(KEYS_NAMESPACE.length) : cause

/** Sends a v2 error with its HTTP status and index header. */
export function sendV2Error(reply: Reply, headers: HeaderList, error: V2Error): void {
  const shown = { ...error, cause: shownCause(error.cause) }
  const more = ['Content-Type', JSON_TYPE, 'X-Etcd-Index', String(error.index)]
  reply.send(v2HttpStatus(error), headers, more, `${encodeV2Error(shown)}\n`)
}

/**
 * Sends a v2 event with its index headers. Returns false, without a response, if the memory budget
 * has no capacity for the result of a read.
 */
export function sendV2Event(
  reply: Reply,
  headers: HeaderList,
  event: V2Event,
  options: {
    readonly source: V2Source
    readonly budget: MemoryBudget
    readonly noValueOnSuccess: boolean
  },
): boolean {
  const { source } = options
  if (event.action === 'get') {
    const { nodes, value = '' } = event.node
    if (nodes !== undefined || value.length > WHOLE_VALUE_LENGTH_MAX)
      return sendInChunks(reply, headers, event, options)
  }
  const isBare = options.noValueOnSuccess && WRITES.has(event.action)
  const quoter = new Quoter()
  const body = isBare ? `{"action":"${event.action}"}\n` : eventLine(event, quoter)
  reply.sendWithIndexes(isCreation(event) ? 201 : 200, headers, indexesOf(event, source), {
    body,
    isAscii: quoter.isAscii,
  })
  return true
}

const indexesOf = (event: V2Event, source: V2Source): IndexHeaders => ({
  etcdIndex: event.etcdIndex,
  raftIndex: source.raftIndex(),
  term: source.term(),
})

/** The memory that a response holds until it is sent: its nodes, and the chunk being written. */
function heldBytesOf(top: V2NodeView): number {
  let count = 0
  let valueLengthMax = 0
  const rest = [top]
  for (let node = rest.pop(); node !== undefined; node = rest.pop()) {
    count++
    valueLengthMax = Math.max(valueLengthMax, node.value?.length ?? 0)
    for (const child of node.nodes ?? []) rest.push(child)
  }
  return count * LISTED_NODE_BYTES + valueLengthMax + 2 * CHUNK_LENGTH
}

/** Sends a directory listing or a long value; if it is large, in chunks and with backpressure. */
function sendInChunks(
  reply: Reply,
  headers: HeaderList,
  event: V2Event,
  { source, budget }: { readonly source: V2Source; readonly budget: MemoryBudget },
): boolean {
  const text = new V2EventChunks(event, KEYS_NAMESPACE)
  const nextChunk = (): string => `${text.next(CHUNK_LENGTH)}${text.isEnd ? '\n' : ''}`
  let unsent = nextChunk()
  const indexes = indexesOf(event, source)
  if (text.isEnd && unsent.length <= WHOLE_VALUE_LENGTH_MAX) {
    reply.sendWithIndexes(200, headers, indexes, { body: unsent, isAscii: text.isAscii })
    return true
  }
  if (reply.socket.destroyed) {
    reply.drop()
    return true
  }
  const bytes = heldBytesOf(event.node)
  // One response is always served, so that no directory is too large to be listed.
  if (budget.bytesOf('responses') === 0) budget.reserve('responses', bytes)
  else if (!budget.tryReserve('responses', bytes)) return false
  let isDone = false
  const finish = (): void => {
    if (isDone) return
    isDone = true
    budget.release('responses', bytes)
  }
  const sendMore = (): void => {
    while (!isDone && !writer.needsDrain) {
      if (unsent !== '') unsent = writePaced(writer, unsent)
      else if (!text.isEnd) unsent = nextChunk()
      else {
        finish()
        writer.end('')
      }
    }
  }
  const writer = reply.beginChunked(headers, indexes, { onClosed: finish, onDrained: sendMore })
  sendMore()
  return true
}

/**
 * Encodes an event as one line. As in etcd, it omits the refresh flag. Afterwards `quoter` reports
 * whether the line is ASCII.
 */
export function eventLine(event: V2Event, quoter = new Quoter()): string {
  const shown = event.refresh ? { ...event, refresh: false } : event
  return `${encodeV2Event(shown, KEYS_NAMESPACE, quoter)}\n`
}
