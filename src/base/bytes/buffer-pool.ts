/**
 * A pool of buffers for the parts of large responses. Without reuse, V8 lets tens of megabytes of
 * them accumulate as garbage, and glibc does not return that peak to the system.
 */
import { threshold } from '../fault-injection/buggify.js'
import { invariant } from '../invariant.js'

/** Smaller parts are allocated separately, so that at most about half of a buffer is wasted. */
export const POOLED_BYTES_MIN = 32 * 1024
/** The response data of one chunk, or of one write to a socket. */
export const POOLED_PAYLOAD_BYTES = 256 * 1024
/**
 * Space beyond the payload: for the tags and lengths of a chunk's key-values, or for the last
 * HTTP/2 frame of a write. `chunk-reader.ts` and `sender.ts` assert that it is enough.
 */
export const POOLED_SPARE_BYTES = 20 * 1024
/** The size of the buffer for a full chunk or write. */
export const POOLED_BYTES_MAX = POOLED_PAYLOAD_BYTES + POOLED_SPARE_BYTES
/**
 * The size of the largest buffer, which fits Kubernetes' largest Secret or ConfigMap. Larger parts
 * are also allocated separately.
 */
export const POOLED_VALUE_BYTES_MAX = 4 * POOLED_BYTES_MAX
/** The pool keeps buffers for this many chunks, the most that a member reads concurrently. */
export const POOLED_CHUNKS_MAX = 32
/** glibc returns an allocation of this size to the system when it is freed (bin/etcd). */
const RETURNED_BYTES_MIN = 128 * 1024
/** What a released buffer is filled with; see `overwriteReleasedBuffers`. */
const RELEASED_BYTE = 0xdb

/** The buffers of one size. */
interface SizeClass {
  readonly bytes: number
  /** Maximum number of free buffers. Further ones are left to the garbage collector. */
  readonly freeMax: number
  /** Only the start of each view matters, not its length. */
  readonly free: Uint8Array[]
  /** Buffers allocated in pairs since the pool was last cleared. */
  pairedCount: number
}

/**
 * By ascending size. A `freeMax` limits no response: it trades allocations against the memory that
 * stays in the pool, which is 24 MiB for all sizes together.
 */
const sizeClasses: readonly SizeClass[] = [
  // A chunk that is copied from memory takes four of these, so they cover half as many chunks.
  { bytes: POOLED_BYTES_MAX / 4, freeMax: 2 * POOLED_CHUNKS_MAX, free: [], pairedCount: 0 },
  // Only a chunk that is not full, such as the last of a response, has this size.
  { bytes: POOLED_BYTES_MAX / 2, freeMax: POOLED_CHUNKS_MAX / 2, free: [], pairedCount: 0 },
  { bytes: POOLED_BYTES_MAX, freeMax: POOLED_CHUNKS_MAX, free: [], pairedCount: 0 },
  // A key-value that exceeds a chunk is a part of its own.
  { bytes: POOLED_VALUE_BYTES_MAX / 2, freeMax: POOLED_CHUNKS_MAX / 4, free: [], pairedCount: 0 },
  { bytes: POOLED_VALUE_BYTES_MAX, freeMax: POOLED_CHUNKS_MAX / 8, free: [], pairedCount: 0 },
]
invariant(
  sizeClasses.every(({ bytes }) => 2 * bytes >= RETURNED_BYTES_MIN),
  'glibc returns a pair of pooled buffers to the system',
)
let overwritesReleased = false

/**
 * A buffer of the pool, with one owner at a time: a former owner must not use it again. It is
 * not a Uint8Array, so it cannot reach code that would keep its bytes. If its last owner does not
 * release it, it is garbage collected.
 */
export class PooledBuffer {
  readonly length: number
  readonly #sizeClass: SizeClass
  #bytes: Uint8Array | undefined

  /** `length` is at most POOLED_VALUE_BYTES_MAX. The bytes may be an earlier response's. */
  constructor(length: number) {
    const sizeClass = sizeClasses.find(({ bytes }) => length <= bytes)
    invariant(sizeClass !== undefined, 'a pooled buffer has one of the sizes of the pool')
    const { buffer, byteOffset } = sizeClass.free.pop() ?? allocate(sizeClass)
    this.length = length
    this.#sizeClass = sizeClass
    this.#bytes = new Uint8Array(buffer, byteOffset, length)
  }

  /** The memory that the buffer takes, bytes. */
  get capacity(): number {
    return this.#sizeClass.bytes
  }

  /** The contents. No view of them may be used after `release`. */
  get bytes(): Uint8Array {
    invariant(this.#bytes !== undefined, 'a released buffer is not used')
    return this.#bytes
  }

  /** Returns the memory to the pool. Idempotent. */
  release(): void {
    const bytes = this.#bytes
    if (bytes === undefined) return
    this.#bytes = undefined
    if (overwritesReleased) bytes.fill(RELEASED_BYTE)
    const { free, freeMax } = this.#sizeClass
    if (free.length < freeMax) free.push(bytes)
  }
}

/** Consecutive bytes of a response. A Uint8Array never changes, so it can be shared and kept. */
export type Part = Uint8Array | PooledBuffer

/**
 * Small buffers that will stay in the pool are allocated in pairs, a size that glibc returns to the
 * system. Further ones are short-lived, and not worth the cost of memory from the system.
 */
function allocate(sizeClass: SizeClass): Uint8Array {
  const { bytes, free, freeMax, pairedCount } = sizeClass
  if (bytes >= RETURNED_BYTES_MIN || pairedCount >= freeMax) return new Uint8Array(bytes)
  sizeClass.pairedCount += 2
  const pair = new Uint8Array(2 * bytes)
  free.push(pair.subarray(bytes))
  return pair
}

/** Whether `acquirePart` takes a part of this length from the pool. */
export const isPooledLength = (length: number): boolean =>
  length >= threshold('range/pooled-bytes', POOLED_BYTES_MIN) && length <= POOLED_VALUE_BYTES_MAX

/**
 * Returns a part that is sent once, to one receiver. It is pooled if its size allows, and may then
 * hold bytes of an earlier response, so the caller must overwrite all of it.
 */
export function acquirePart(length: number): Part {
  return isPooledLength(length) ? new PooledBuffer(length) : new Uint8Array(length)
}

/** The contents of a part, for its owner to fill or copy. */
export const bytesOf = (part: Part): Uint8Array =>
  part instanceof PooledBuffer ? part.bytes : part

/** Releases the pooled buffers among parts that have been copied, or will not be sent. */
export function releaseParts(parts: readonly Part[]): void {
  for (const part of parts) if (part instanceof PooledBuffer) part.release()
}

/** Exchanges a part for bytes that can be kept. A pooled buffer is copied and released. */
export function unpooled(part: Part): Uint8Array {
  if (!(part instanceof PooledBuffer)) return part
  const copy = part.bytes.slice()
  part.release()
  return copy
}

/** Frees the pooled buffers. */
export function clearBufferPool(): void {
  for (const sizeClass of sizeClasses) {
    sizeClass.free.length = 0
    sizeClass.pairedCount = 0
  }
}

/**
 * For tests and the simulator: from now on, a buffer is overwritten when it is released, so that a
 * view that outlives it shows at once.
 */
export function overwriteReleasedBuffers(): void {
  overwritesReleased = true
}
