import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { collectGarbage } from '../../platform/garbage.js'
import { anonymousBytes } from '../../platform/memory-use.js'
import type { Log } from '../../ports/log.js'

const MEBIBYTE = 1024 ** 2
/** With so much memory or more, nothing has to be smaller than usual. */
const ENOUGH_BYTES = 1024 * MEBIBYTE
/** Shares of the limit: above the first, what adds data is refused; below the second, it is not. */
const SHORT_SHARE = 0.85
const RELIEVED_SHARE = 0.8
/** The same of V8's heap, which may hold garbage: so many looks in a row have to say it. */
const HEAP_SHORT_SHARE = 0.92
const HEAP_LOOKS = 4
/** Above this share of a small limit, garbage is collected sooner than V8 does. */
const TIDY_SHARE = 0.5
/** After data of this share of the limit the guard looks at once. */
const LOOK_SHARE = 1 / 128
/**
 * A request needs so many times its size for a moment: as it came, sealed, in the log and in the
 * store, and others like it are on their way. So large ones are refused sooner.
 */
const ROOM_FACTOR = 24
/** Looks between two collections of the whole heap, which hold the member up. */
const LOOKS_BETWEEN_MAJOR = 40

/** What the parts that keep something in memory may use, bytes. */
export interface MemoryBudget {
  /** For the rows of the store. */
  readonly backend: {
    readonly batchBytesMax: number
    readonly pendingBytesMax: number
    readonly recentBytesMax: number
    readonly cacheBytesMax: number
  }
  /** For LevelDB itself. */
  readonly engine: { readonly cacheBytes: number; readonly writeBufferBytes: number }
  /** Entries of the log that are kept for slow followers; a start reads as much. */
  readonly logBytesMax: number
  /** A file of the log, which a repair reads as a whole. */
  readonly segmentBytes: number
}

/** The operator's limit, else the container's; undefined = the machine's memory is the limit. */
export function memoryLimit(configuredBytes: number): number | undefined {
  if (configuredBytes > 0) return configuredBytes
  const constrained = process.constrainedMemory()
  return constrained > 0 && constrained < totalmem() ? constrained : undefined
}

/** What is cached follows the limit; undefined = as usual. */
export function memoryBudget(limitBytes: number | undefined): MemoryBudget | undefined {
  if (limitBytes === undefined || limitBytes >= ENOUGH_BYTES) return undefined
  const share = (usualMebibytes: number): number =>
    Math.max(MEBIBYTE, Math.floor((usualMebibytes * MEBIBYTE * limitBytes) / ENOUGH_BYTES))
  return {
    backend: {
      batchBytesMax: share(8),
      pendingBytesMax: share(64),
      recentBytesMax: share(16),
      cacheBytesMax: share(32),
    },
    engine: { cacheBytes: share(16), writeBufferBytes: share(8) },
    logBytesMax: share(64),
    segmentBytes: share(64),
  }
}

/** Looks how much memory is used: near the limit a member takes nothing more, and goes on. */
export class MemoryGuard {
  readonly limitBytes: number
  readonly #log: Log
  #isShort = false
  #fullHeapLooks = 0
  #takenBytes = 0
  #lastBytes = 0
  #looksSinceMajor = LOOKS_BETWEEN_MAJOR

  constructor(limitBytes: number, log: Log) {
    this.limitBytes = limitBytes
    this.#log = log
  }

  /** Whether it pays to collect garbage sooner than V8 does. */
  get isSmall(): boolean {
    return this.limitBytes < ENOUGH_BYTES
  }

  get isShort(): boolean {
    return this.#isShort
  }

  /** So many bytes come or go: near a small limit what they leave behind is collected. */
  turnOver(bytes: number): void {
    this.#takenBytes += bytes
    if (this.#takenBytes > this.limitBytes * LOOK_SHARE) this.look()
  }

  /** Whether a request that adds so many bytes has to be refused. */
  refuses(bytes: number): boolean {
    this.turnOver(bytes)
    const neededBytes = this.#lastBytes + bytes * ROOM_FACTOR
    return this.#isShort || neededBytes > this.limitBytes * SHORT_SHARE
  }

  /** So many bytes are about to be taken at once: near a small limit all garbage goes first. */
  makeRoom(bytes: number): void {
    // They are garbage soon, of the kind that only a collection of the whole heap frees.
    this.#looksSinceMajor = LOOKS_BETWEEN_MAJOR
    // Filling them leaves garbage too.
    if (!this.isSmall || anonymousBytes() + 2 * bytes <= this.limitBytes * SHORT_SHARE) return
    collectGarbage('major')
    // Other threads free the buffers; the next collection waits for them.
    collectGarbage('minor')
  }

  look(): void {
    this.#takenBytes = 0
    const usedBytes = this.#usedBytes()
    this.#lastBytes = usedBytes
    const { used_heap_size: heapBytes, heap_size_limit: heapMax } = getHeapStatistics()
    this.#fullHeapLooks = heapBytes > heapMax * HEAP_SHORT_SHARE ? this.#fullHeapLooks + 1 : 0
    const share = this.#isShort ? RELIEVED_SHARE : SHORT_SHARE
    const isShort = usedBytes > this.limitBytes * share || this.#fullHeapLooks >= HEAP_LOOKS
    if (isShort === this.#isShort) return
    this.#isShort = isShort
    const fields = { 'used-bytes': usedBytes, 'limit-bytes': this.limitBytes }
    if (isShort) this.#log.warn('memory is nearly used up; refusing what adds data', fields)
    else this.#log.info('there is memory again; taking all requests', fields)
  }

  /** What is used, bytes; with a small limit without the garbage, once that matters. */
  #usedBytes(): number {
    this.#looksSinceMajor++
    const bytes = anonymousBytes()
    if (!this.isSmall || bytes < this.limitBytes * TIDY_SHARE) return bytes
    collectGarbage('minor')
    const leftBytes = anonymousBytes()
    const isRoomy = leftBytes <= this.limitBytes * SHORT_SHARE
    if (isRoomy || this.#looksSinceMajor < LOOKS_BETWEEN_MAJOR) return leftBytes
    this.#looksSinceMajor = 0
    collectGarbage('major')
    return anonymousBytes()
  }
}
