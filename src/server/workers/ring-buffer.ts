import { invariant } from '../../base/invariant.js'

/** Indexes of the control words. Each has its own CPU cache line. */
const WRITTEN = 0
const READ = 16
const IS_ASLEEP = 32
const NEEDS_SPACE = 48
const CONTROL_BYTES = 256

/** Allocates the shared memory of a ring buffer. `bytes` must be a power of two. */
export function ringMemory(bytes: number): SharedArrayBuffer {
  invariant(bytes >= 4 && (bytes & (bytes - 1)) === 0, 'the size of a ring is a power of two')
  return new SharedArrayBuffer(CONTROL_BYTES + bytes)
}

/** `set` copies shared memory byte by byte, whereas `fill` copies it like any other memory. */
function copy(source: Uint8Array, target: Buffer, at: number): void {
  target.fill(source, at, at + source.length)
}

/** One end of a single-producer, single-consumer ring buffer. Its byte counters wrap at 2^32. */
class RingEnd {
  protected readonly control: Int32Array
  protected readonly bytes: Buffer

  constructor(memory: SharedArrayBuffer) {
    this.control = new Int32Array(memory, 0, CONTROL_BYTES / 4)
    this.bytes = Buffer.from(memory, CONTROL_BYTES)
  }

  /** Bytes written and not yet read. */
  get usedBytes(): number {
    return (Atomics.load(this.control, WRITTEN) - Atomics.load(this.control, READ)) >>> 0
  }
}

/** The producer's end of a ring buffer. */
export class RingWriter extends RingEnd {
  /** Writes as much of `source` from `start` to `end` as fits, and returns the number of bytes. */
  write(source: Uint8Array, start: number, end: number): number {
    const { control, bytes } = this
    const count = Math.min(end - start, bytes.length - this.usedBytes)
    if (count === 0) return 0
    const written = Atomics.load(control, WRITTEN)
    const at = written & (bytes.length - 1)
    const first = Math.min(count, bytes.length - at)
    copy(source.subarray(start, start + first), bytes, at)
    if (first < count) copy(source.subarray(start + first, start + count), bytes, 0)
    Atomics.store(control, WRITTEN, written + count)
    return count
  }

  /** Whether the reader is asleep and the caller must wake it. True once per sleep. */
  shouldWakeReader(): boolean {
    return (
      Atomics.load(this.control, IS_ASLEEP) === 1 &&
      Atomics.exchange(this.control, IS_ASLEEP, 0) === 1
    )
  }

  /**
   * Asks the reader for a wakeup when it has freed space. Returns false if there is space already.
   */
  waitForSpace(): boolean {
    Atomics.store(this.control, NEEDS_SPACE, 1)
    return this.usedBytes === this.bytes.length
  }
}

/** The consumer's end of a ring buffer. */
export class RingReader extends RingEnd {
  #readCount = 0

  /** The unread byte at `offset`, which must be less than `usedBytes`. */
  peek(offset: number): number {
    return this.bytes[(this.#readCount + offset) & (this.bytes.length - 1)] as number
  }

  /**
   * Fills as much of `target` as possible, and returns the number of bytes. There is no view of the
   * ring: the writer overwrites it, and some Node.js APIs reject shared memory.
   */
  read(target: Buffer): number {
    const { control, bytes } = this
    const count = Math.min(this.usedBytes, target.length)
    if (count === 0) return 0
    const at = this.#readCount & (bytes.length - 1)
    const first = Math.min(count, bytes.length - at)
    copy(bytes.subarray(at, at + first), target, 0)
    if (first < count) copy(bytes.subarray(0, count - first), target, first)
    this.#readCount = (this.#readCount + count) | 0
    Atomics.store(control, READ, this.#readCount)
    return count
  }

  /** Marks the reader as asleep. Returns false, and stays awake, if `neededBytes` have arrived. */
  sleep(neededBytes: number): boolean {
    Atomics.store(this.control, IS_ASLEEP, 1)
    if (this.usedBytes < neededBytes) return true
    Atomics.store(this.control, IS_ASLEEP, 0)
    return false
  }

  /** Whether the writer waits for space and the caller must wake it. True once per wait. */
  shouldWakeWriter(): boolean {
    return (
      Atomics.load(this.control, NEEDS_SPACE) === 1 &&
      Atomics.exchange(this.control, NEEDS_SPACE, 0) === 1
    )
  }
}
