import type { Event } from '../../../wire/mvccpb.js'
import * as rpc from '../../../wire/rpc.js'
import { Writer } from '../../../wire/writer.js'
import { receivedEncoding } from '../upstream/received-events.js'

/** Encoded events, the offset at which each of their revisions starts, and the views from there. */
type Encoding = Readonly<{
  bytes: Uint8Array
  revisions: number[]
  offsets: number[]
  tails: Uint8Array[]
}>

/** The events of an upstream response, encoded at most once for watches with equal options. */
export class SharedEvents {
  readonly #events: readonly Event[]
  readonly #encodings = new Map<number, Encoding>()

  constructor(events: readonly Event[]) {
    this.#events = events
  }

  /** The requested events from a revision on, as fields of a response; undefined if none. */
  select(
    { filters, prevKv }: rpc.WatchCreateRequest,
    from: number,
  ): Readonly<{ bytes: Uint8Array; firstRevision: number; lastRevision: number }> | undefined {
    const omits = { PUT: filters.includes('NOPUT'), DELETE: filters.includes('NODELETE') }
    const options = Number(omits.PUT) + 2 * Number(omits.DELETE) + 4 * Number(prevKv)
    const encoding = this.#encodings.get(options) ?? this.#encode(omits, prevKv)
    this.#encodings.set(options, encoding)
    const { bytes, revisions, offsets, tails } = encoding
    const first = revisions.findIndex((revision) => revision >= from)
    if (first < 0) return undefined
    const [firstRevision = 0, lastRevision = 0] = [revisions[first], revisions.at(-1)]
    // Output is counted and copied once per array, so watches at one revision get the same array.
    tails[first] ??= bytes.subarray(offsets[first])
    return { bytes: tails[first], firstRevision, lastRevision }
  }

  #encode(omits: Readonly<Record<string, boolean>>, wantsPrevious: boolean): Encoding {
    const isUnchanged = this.#events.every(
      ({ type, prevKv }) => omits[type] !== true && (wantsPrevious || prevKv === undefined),
    )
    const received = isUnchanged ? receivedEncoding(this.#events) : undefined
    const writer = new Writer(256)
    const revisions: number[] = []
    const offsets: number[] = []
    for (const [at, event] of this.#events.entries()) {
      if (omits[event.type] === true) continue
      const revision = event.kv?.modRevision ?? 0
      if (revision !== revisions.at(-1)) {
        revisions.push(revision)
        offsets.push(received?.offsets[at] ?? writer.position)
      }
      if (received !== undefined) continue
      const events = [wantsPrevious ? event : { ...event, prevKv: undefined }]
      rpc.WatchResponse.write({ events }, writer)
    }
    return { bytes: received?.bytes ?? writer.view(), revisions, offsets, tails: [] }
  }
}
