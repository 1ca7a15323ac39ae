import type { Event } from '../../../wire/mvccpb.js'
import type { WatchResponse } from '../../../wire/rpc.js'

/** Responses are joined up to this size, which every client accepts. */
const BATCH_BYTES_MAX = 32 * 1024
/** The revisions, the lease and the framing of an event, roughly. */
const EVENT_OVERHEAD_BYTES = 32

const bytesOf = ({ kv, prevKv }: Event): number =>
  EVENT_OVERHEAD_BYTES +
  (kv === undefined ? 0 : kv.key.length + kv.value.length) +
  (prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length)

/**
 * Joins the events that one watch receives in an event-loop iteration, as a member does for a
 * watcher that is behind. A message costs far more than an event, and each receiver gets its own.
 */
export class ResponseBatcher {
  readonly #deliver: (response: WatchResponse) => void
  #batch: WatchResponse | undefined
  #bytes = 0

  constructor(deliver: (response: WatchResponse) => void) {
    this.#deliver = deliver
  }

  /** Delivers the response in order, at the latest in the next event-loop iteration. */
  add(response: WatchResponse): void {
    const { events, created, canceled } = response
    const bytes = events.reduce((sum, event) => sum + bytesOf(event), 0)
    const mayJoin = events.length > 0 && !created && !canceled && bytes <= BATCH_BYTES_MAX
    if (!mayJoin || this.#bytes + bytes > BATCH_BYTES_MAX) this.#flush()
    if (!mayJoin) {
      this.#deliver(response)
      return
    }
    if (this.#batch === undefined) setImmediate(() => this.#flush())
    this.#batch = { ...response, events: this.#batch?.events.concat(events) ?? events }
    this.#bytes += bytes
  }

  #flush(): void {
    const batch = this.#batch
    this.#batch = undefined
    this.#bytes = 0
    if (batch !== undefined) this.#deliver(batch)
  }
}
