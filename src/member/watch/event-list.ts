import { isBytes } from '../../base/any-realm.js'
import { type Part, unpooled } from '../../base/bytes/buffer-pool.js'
import { joinBytes } from '../../base/bytes/join-bytes.js'
import { ownedBytes } from '../../base/bytes/owned-bytes.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import { Reader } from '../../wire/reader.js'
import type { EventField } from './shared-event.js'
import { overheadOf } from './watch-limits.js'

/** Events are concatenated into one part up to this total size and this mean size. */
const JOINED_BYTES_MAX = 1024 * 1024
const JOINED_MEAN_BYTES_MAX = 4096
/** Parts of a smaller mean size are always concatenated: queuing them costs more than a copy. */
const QUEUED_MEAN_BYTES_MIN = 256

/**
 * For each event, the longest part that starts with it. Responses with overlapping events share
 * that part.
 */
const sharedParts = new WeakMap<Uint8Array, Uint8Array>()

/**
 * The encoded events of a response, in order. Events that are adjacent in a slab form one run, so
 * a list of millions of small events has only a few thousand objects.
 */
export class EventList {
  #count = 0
  #bytes = 0
  #overheadBytes = 0
  /** The first event of each run, and the length of the run. */
  readonly #firsts: EventField[] = []
  readonly #lengths: number[] = []
  /** The position that follows the last run. */
  #slab: ArrayBufferLike | undefined = undefined
  #slabOffset = -1
  #parts: readonly Part[] | undefined = undefined
  #fragments: Map<number, readonly EventList[]> | undefined = undefined

  get count(): number {
    return this.#count
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The sum of `overheadOf` for all events. */
  get overheadBytes(): number {
    return this.#overheadBytes
  }

  /** The bytes to send. Add no event after reading them. */
  get parts(): readonly Part[] {
    this.#parts ??= this.#assembleParts()
    return this.#parts
  }

  add(field: EventField): void {
    this.#count++
    this.#overheadBytes += overheadOf(field.length)
    this.#addRun(field, field.length)
  }

  addAll(other: EventList): void {
    this.#count += other.#count
    this.#overheadBytes += other.#overheadBytes
    for (const [at, first] of other.#firsts.entries())
      this.#addRun(first, other.#lengths[at] as number)
  }

  /**
   * Splits the list as etcd does: each fragment holds as many events as stay below the limit, but
   * at least one. Add no event afterwards.
   */
  fragmentParts(bytesMax: number): (readonly Part[])[] {
    this.#fragments ??= new Map()
    const fragments = this.#fragments.get(bytesMax) ?? this.#split(bytesMax)
    this.#fragments.set(bytesMax, fragments)
    return fragments.map(({ parts }) => parts)
  }

  #addRun(first: EventField, length: number): void {
    const view = isBytes(first) ? first : undefined
    const offset = view?.byteOffset ?? Number.NaN
    if (offset === this.#slabOffset && view?.buffer === this.#slab)
      this.#lengths.push((this.#lengths.pop() as number) + length)
    else {
      this.#firsts.push(first)
      this.#lengths.push(length)
      this.#slab = view?.buffer
    }
    this.#slabOffset = offset + length
    this.#bytes += length
  }

  #split(bytesMax: number): EventList[] {
    let last = new EventList()
    const fragments = [last]
    const add = (first: EventField, length: number): void => {
      if (last.#bytes > 0 && last.#bytes + length >= bytesMax) {
        last = new EventList()
        fragments.push(last)
      }
      last.#addRun(first, length)
    }
    for (const [at, first] of this.#firsts.entries()) {
      const length = this.#lengths[at] as number
      if (length === first.length || last.#bytes + length < bytesMax) add(first, length)
      else
        for (const event of eventsOf(runOf(first as Uint8Array, length))) add(event, event.length)
    }
    return fragments
  }

  #assembleParts(): readonly Part[] {
    const joinedBytesMax = threshold('watch/joined-bytes', JOINED_BYTES_MAX)
    const isSmall =
      this.#count > 1 &&
      this.#bytes <= Math.min(joinedBytesMax, this.#count * JOINED_MEAN_BYTES_MAX)
    const parts: Part[] = []
    for (const [at, first] of this.#firsts.entries()) {
      const length = this.#lengths[at] as number
      if (!isBytes(first)) parts.push(...first.parts)
      else if (length === first.length) parts.push(first)
      else parts.push(isSmall ? runOf(first, length) : sharedRunOf(first, length))
    }
    const isScattered = this.#bytes < (parts.length - 1) * QUEUED_MEAN_BYTES_MIN
    return isSmall || isScattered ? [joinBytes(parts.map(unpooled))] : parts
  }
}

const runOf = (first: Uint8Array, length: number): Uint8Array =>
  new Uint8Array(first.buffer, first.byteOffset, length)

function sharedRunOf(first: Uint8Array, length: number): Uint8Array {
  const known = sharedParts.get(first) ?? first
  if (known.length === length) return known
  const part = ownedBytes(runOf(first, length))
  if (length > known.length) sharedParts.set(first, part)
  return part
}

function* eventsOf(run: Uint8Array): Generator<Uint8Array> {
  const reader = new Reader(run)
  for (let start = 0; start < run.length; start = reader.position) {
    reader.skip(reader.tag(), run.length)
    yield run.subarray(start, reader.position)
  }
}
