import { type Part, PooledBuffer } from '../../base/bytes/buffer-pool.js'
import { ownedBytes } from '../../base/bytes/owned-bytes.js'
import { kvBytes, type StoreEvent } from '../../core/mvcc/store-event.js'
import { varintSize } from '../../core/raft/entry-size.js'
import { SlabWriter } from '../../wire/slab-writer.js'
import type { Writer } from '../../wire/writer.js'

/** Tags of WatchResponse.events (11) and of Event's type (1), kv (2) and prev_kv (3). */
const EVENTS_TAG = 0x5a
const TYPE_TAG = 0x08
const TYPE_DELETE = 1
const KV_TAG = 0x12
const PREV_KV_TAG = 0x1a
/** Upper bound on the tags and lengths of one event, with the slack that a Writer reserves. */
const FRAMING_BYTES_MAX = 32
/** A key-value of at least this size is cheaper to send as a part of its own than to copy. */
const REFERENCED_BYTES_MIN = 16 * 1024

/** Each encoding has its own slabs, so that the events of a response are adjacent in memory. */
const slabs = new SlabWriter()
const slabsWithPrevious = new SlabWriter()

/**
 * An event as a field of WatchResponse. A large one consists of parts, to avoid copying them. Only
 * `SharedEvent.forOnlyReceiver` returns a field with a pooled part.
 */
export type EventField = Uint8Array | Readonly<{ parts: readonly Part[]; length: number }>

/** Reads the key-value that an event replaced. */
type ReadPrevious = (event: StoreEvent) => Uint8Array | undefined

/**
 * An event that is encoded at most once with prev_kv and once without, for any number of watchers.
 */
export class SharedEvent {
  readonly event: StoreEvent
  #plain: EventField | undefined = undefined
  #withPrevious: EventField | undefined = undefined

  constructor(event: StoreEvent) {
    this.event = event
  }

  /** The event as a field of WatchResponse, without prev_kv. */
  plain(): EventField {
    this.#plain ??= encode(this.event, undefined)
    return this.#plain
  }

  /** Whether `withPrevious` would have to read the previous key-value. */
  get lacksPrevious(): boolean {
    return this.#withPrevious === undefined && !this.event.isCreate
  }

  /** The event as a field of WatchResponse, with prev_kv if there is one. */
  withPrevious(prevKv: ReadPrevious): EventField {
    if (this.#withPrevious !== undefined) return this.#withPrevious
    const previous = this.event.isCreate ? undefined : prevKv(this.event)
    this.#withPrevious = previous === undefined ? this.plain() : encode(this.event, previous)
    return this.#withPrevious
  }

  /**
   * Like `withPrevious`, for a field that is sent at most once. It takes over `previous`, and is
   * not cached, so no other watcher can get it.
   */
  forOnlyReceiver(previous: PooledBuffer): EventField {
    return encodeInParts(this.event, previous)
  }
}

function encodeInParts(event: StoreEvent, previous: Part | undefined): EventField {
  writePrefix(slabs.begin(FRAMING_BYTES_MAX), event, previous)
  const parts: Part[] = [slabs.end(), ...(event.large?.parts ?? [ownedBytes(event.kv)])]
  if (previous !== undefined) {
    writeFieldPrefix(slabs.begin(FRAMING_BYTES_MAX), PREV_KV_TAG, previous.length)
    parts.push(slabs.end(), previous instanceof PooledBuffer ? previous : ownedBytes(previous))
  }
  return { parts, length: parts.reduce((sum, { length }) => sum + length, 0) }
}

function encode(event: StoreEvent, previous: Uint8Array | undefined): EventField {
  if (event.large !== undefined || event.kv.length >= REFERENCED_BYTES_MIN)
    return encodeInParts(event, previous)
  const target = previous === undefined ? slabs : slabsWithPrevious
  const writer = target.begin(event.kv.length + (previous?.length ?? 0) + FRAMING_BYTES_MAX)
  writePrefix(writer, event, previous)
  writer.raw(event.kv)
  if (previous !== undefined) {
    writeFieldPrefix(writer, PREV_KV_TAG, previous.length)
    writer.raw(previous)
  }
  return target.end()
}

/** Writes everything that precedes the bytes of the event's key-value. */
function writePrefix(writer: Writer, event: StoreEvent, previous: Part | undefined): void {
  const isDelete = event.type === 'DELETE'
  const length = (isDelete ? 2 : 0) + fieldBytes(kvBytes(event)) + fieldBytes(previous?.length)
  writeFieldPrefix(writer, EVENTS_TAG, length)
  if (isDelete) {
    writer.byte(TYPE_TAG)
    writer.byte(TYPE_DELETE)
  }
  writeFieldPrefix(writer, KV_TAG, kvBytes(event))
}

function writeFieldPrefix(writer: Writer, tag: number, length: number): void {
  writer.byte(tag)
  writer.uint32(length)
}

const fieldBytes = (length: number | undefined): number =>
  length === undefined ? 0 : 1 + varintSize(length) + length
