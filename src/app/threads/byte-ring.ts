import { invariant } from '../../base/invariant.js'

/** Places of the control words, each on a line of the processor's cache of its own. */
const WRITTEN = 0
const READ = 16
const IS_ASLEEP = 32
const WANTS_ROOM = 48
const CONTROL_BYTES = 256

/** The memory of a ring for so many bytes, a power of two. */
export function ringMemory(bytes: number): SharedArrayBuffer {
  invariant(bytes >= 4 && (bytes & (bytes - 1)) === 0, 'a ring has a power of two of bytes')
  return new SharedArrayBuffer(CONTROL_BYTES + bytes)
}

/** `set` copies shared memory byte by byte; `fill` copies it as any other. */
function copy(source: Uint8Array, target: Buffer, at: number): void {
  target.fill(source, at, at + source.length)
}

/** What both ends see: counters of bytes that go round at 2^32. */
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

/** The end of a ring that one thread writes to. */
export class RingWriter extends RingEnd {
  /** Takes what there is room for, from `start` on, and returns how many bytes that were. */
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

  /** Whether the reader sleeps, and has to be woken by the caller. True once for each sleep. */
  takeSleeper(): boolean {
    return (
      Atomics.load(this.control, IS_ASLEEP) === 1 &&
      Atomics.exchange(this.control, IS_ASLEEP, 0) === 1
    )
  }

  /** The reader is to say when it has read something. False = there is room already. */
  askForRoom(): boolean {
    Atomics.store(this.control, WANTS_ROOM, 1)
    return this.usedBytes === this.bytes.length
  }
}

/** The end of a ring that another thread reads from. */
export class RingReader extends RingEnd {
  /** A copy of all that was written, of `bytesMax` at most; undefined = nothing. */
  take(bytesMax: number): Uint8Array | undefined {
    const { control, bytes } = this
    const count = Math.min(this.usedBytes, bytesMax)
    if (count === 0) return undefined
    const read = Atomics.load(control, READ)
    const at = read & (bytes.length - 1)
    const first = Math.min(count, bytes.length - at)
    // No view of shared memory leaves this class: the writer goes on, and not all of Node takes it.
    const taken = Buffer.allocUnsafeSlow(count)
    copy(bytes.subarray(at, at + first), taken, 0)
    if (first < count) copy(bytes.subarray(0, count - first), taken, first)
    Atomics.store(control, READ, read + count)
    return taken
  }

  /** The reader goes to sleep. False = it may not: something came meanwhile. */
  sleep(): boolean {
    Atomics.store(this.control, IS_ASLEEP, 1)
    if (this.usedBytes === 0) return true
    Atomics.store(this.control, IS_ASLEEP, 0)
    return false
  }

  /** Whether the writer waits for room, and has to be woken by the caller. True once. */
  takeWaiter(): boolean {
    return (
      Atomics.load(this.control, WANTS_ROOM) === 1 &&
      Atomics.exchange(this.control, WANTS_ROOM, 0) === 1
    )
  }
}
