import { isBytes } from '../../base/any-realm.js'
import { joinBytes } from '../../base/bytes/join-bytes.js'
import { ownedBytes } from '../../base/bytes/owned-bytes.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import type { StoreEvent } from '../../core/mvcc/store-event.js'
import type { ResponseEncoder } from './response-encoder.js'
import type { EventField, SharedEvent } from './shared-event.js'
import type { Watcher } from './watcher.js'

/**
 * Responses are shared for watch ids below this. Most streams have few watches, numbered from 0.
 */
const SHARED_IDS = 64
const SLOT_COUNT = 2 * SHARED_IDS

/** Fields are concatenated into one part up to this total size and this mean size. */
const JOINED_BYTES_MAX = 1024 * 1024
const JOINED_MEAN_BYTES_MAX = 4096
/** Parts of a smaller mean size are always concatenated: queuing them costs more than a copy. */
const QUEUED_MEAN_BYTES_MIN = 256

/**
 * For each event, the longest merged part that starts with it. Responses with overlapping events
 * share that part.
 */
const mergedParts = new WeakMap<Uint8Array, Uint8Array>()

/** Encoded events: as single `fields` for fragmenting, and as fewer `parts` for sending. */
export interface EventContent {
  readonly fields: readonly EventField[]
  readonly parts: readonly Uint8Array[]
  readonly bytes: number
  /**
   * The content split into fragments, for each fragment size limit. That limit depends on the
   * length of a watcher's response header.
   */
  fragments?: Map<number, readonly EventContent[]>
}

/** Sends events to watchers, sharing the encoded bytes wherever they are identical. */
export class EventDelivery {
  readonly #encoder: ResponseEncoder
  readonly #prevKv: (event: StoreEvent) => Uint8Array | undefined
  readonly #fragmentBytes: number
  /**
   * The responses of one event by watch id, without and with prev_kv; valid for `#sharedFor` only.
   */
  readonly #shared = new Array<readonly Uint8Array[] | undefined>(SLOT_COUNT).fill(undefined)
  readonly #usedSlots: number[] = []
  #eventsSent = 0
  #responsesSent = 0
  #sharedFor: SharedEvent | undefined = undefined

  constructor(
    options: Readonly<{
      encoder: ResponseEncoder
      prevKv: (event: StoreEvent) => Uint8Array | undefined
      fragmentBytes: number
    }>,
  ) {
    this.#encoder = options.encoder
    this.#prevKv = options.prevKv
    this.#fragmentBytes = options.fragmentBytes
  }

  /** Number of events sent so far. */
  get eventsSent(): number {
    return this.#eventsSent
  }

  /** Number of responses sent so far; a fragmented response counts once. */
  get responsesSent(): number {
    return this.#responsesSent
  }

  /** Sends a revision's only event to one watcher. A single event is never fragmented. */
  sendOne(watcher: Watcher, shared: SharedEvent, revision: number): void {
    watcher.isQuiet = false
    watcher.sentRevision = revision
    this.#eventsSent++
    this.#responsesSent++
    watcher.stream.send(this.#partsFor(watcher, shared, revision), 1)
  }

  /** Clears the responses that `sendOne` cached, so that the event can be garbage-collected. */
  forget(): void {
    if (this.#sharedFor === undefined) return
    this.#sharedFor = undefined
    while (this.#usedSlots.length > 0) this.#shared[this.#usedSlots.pop() as number] = undefined
  }

  /** Encodes events for all watchers with the same `wantsPrevious`. */
  contentOf(events: readonly SharedEvent[], wantsPrevious: boolean): EventContent {
    return contentOfFields(events.map((shared) => this.fieldOf(shared, wantsPrevious)))
  }

  /** One event as a field of a response. */
  fieldOf(shared: SharedEvent, wantsPrevious: boolean): EventField {
    return wantsPrevious ? shared.withPrevious(this.#prevKv) : shared.plain()
  }

  /**
   * Sends several events to one watcher, in fragments if the response is large and it requested
   * them.
   */
  sendMany(watcher: Watcher, content: EventContent, revision: number): void {
    watcher.isQuiet = false
    watcher.sentRevision = revision
    const { fields, parts, bytes } = content
    this.#eventsSent += fields.length
    this.#responsesSent++
    const head = this.#encoder.head(revision, watcher.id, false)
    const isBig = head.length + bytes >= this.#fragmentBytes
    if (isBig && fields.length > 1 && watcher.settings.wantsFragments) {
      this.#sendFragments(watcher, content, revision)
    } else {
      watcher.stream.send([head, ...parts], fields.length)
    }
  }

  /** All fragments but the last have `fragment` set. */
  #sendFragments(watcher: Watcher, content: EventContent, revision: number): void {
    const bytesMax = this.#fragmentBytes - this.#encoder.head(revision, watcher.id, true).length
    content.fragments ??= new Map()
    const fragments = content.fragments.get(bytesMax) ?? fragmentsOf(content.fields, bytesMax)
    content.fragments.set(bytesMax, fragments)
    for (const fragment of fragments) {
      const head = this.#encoder.head(revision, watcher.id, fragment !== fragments.at(-1))
      watcher.stream.send([head, ...fragment.parts], fragment.fields.length)
    }
  }

  #partsFor(watcher: Watcher, shared: SharedEvent, revision: number): readonly Uint8Array[] {
    const { id } = watcher
    const { wantsPrevious } = watcher.settings
    if (id < 0 || id >= SHARED_IDS) return this.#compose(watcher, shared, revision)
    this.#shareFor(shared)
    const slot = wantsPrevious ? id + SHARED_IDS : id
    let parts = this.#shared[slot]
    if (parts === undefined) {
      parts = this.#compose(watcher, shared, revision)
      this.#shared[slot] = parts
      this.#usedSlots.push(slot)
    }
    return parts
  }

  #compose(watcher: Watcher, shared: SharedEvent, revision: number): readonly Uint8Array[] {
    const head = this.#encoder.head(revision, watcher.id, false)
    const field = this.fieldOf(shared, watcher.settings.wantsPrevious)
    return isBytes(field) ? [head, field] : [head, ...field.parts]
  }

  #shareFor(shared: SharedEvent): void {
    if (this.#sharedFor === shared) return
    this.forget()
    this.#sharedFor = shared
  }
}

/** As in etcd, each fragment holds as many events as stay below the limit, but at least one. */
function fragmentsOf(fields: readonly EventField[], bytesMax: number): EventContent[] {
  const starts: number[] = []
  let bytes = Number.POSITIVE_INFINITY
  fields.forEach(({ length }, at) => {
    bytes += length
    if (bytes < bytesMax) return
    starts.push(at)
    bytes = length
  })
  return starts.map((start, at) => contentOfFields(fields.slice(start, starts[at + 1])))
}

/** Replaces each run of parts that are adjacent in a slab with one part. */
function mergeAdjacent(parts: readonly Uint8Array[]): Uint8Array[] {
  const merged: Uint8Array[] = []
  for (let at = 0; at < parts.length; ) {
    const first = parts[at++] as Uint8Array
    const { buffer, byteOffset } = first
    let { length } = first
    while (parts[at]?.byteOffset === byteOffset + length && parts[at]?.buffer === buffer)
      length += (parts[at++] as Uint8Array).length
    const known = length === first.length ? first : (mergedParts.get(first) ?? first)
    const part =
      known.length === length ? known : ownedBytes(new Uint8Array(buffer, byteOffset, length))
    if (length > known.length) mergedParts.set(first, part)
    merged.push(part)
  }
  return merged
}

/** Wraps events that are already encoded. */
export function contentOfFields(fields: readonly EventField[]): EventContent {
  const parts: Uint8Array[] = []
  let bytes = 0
  for (const field of fields) {
    if (isBytes(field)) parts.push(field)
    else parts.push(...field.parts)
    bytes += field.length
  }
  const isSmall =
    fields.length > 1 &&
    bytes <=
      Math.min(
        threshold('watch/joined-bytes', JOINED_BYTES_MAX),
        fields.length * JOINED_MEAN_BYTES_MAX,
      )
  const merged = isSmall || fields.length === 1 ? parts : mergeAdjacent(parts)
  const isScattered = bytes < (merged.length - 1) * QUEUED_MEAN_BYTES_MIN
  return { fields, parts: isSmall || isScattered ? [joinBytes(merged)] : merged, bytes }
}
