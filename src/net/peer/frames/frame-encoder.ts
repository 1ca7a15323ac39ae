import type { Entry, Message } from '../../../wire/raftpb.js'
import { Entry as EntryCodec } from '../../../wire/raftpb.js'
import { Writer } from '../../../wire/writer.js'

/** Appends frames of one stream to its output. */
export interface FrameEncoder {
  message(message: Message, out: Writer): void
  linkHeartbeat(out: Writer): void
}

/** Writes an unsigned big-endian 64-bit number. */
export function writeU64(out: Writer, value: number): void {
  if (out.position + 8 > out.buffer.length) out.reserve(8)
  putU64(out.buffer, out.position, value)
  out.position += 8
}

/** Creating a DataView would cost several times as much as the write itself. */
function putU64(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 0x1_0000_0000)
  bytes[at] = high >>> 24
  bytes[at + 1] = high >>> 16
  bytes[at + 2] = high >>> 8
  bytes[at + 3] = high
  bytes[at + 4] = value >>> 24
  bytes[at + 5] = value >>> 16
  bytes[at + 6] = value >>> 8
  bytes[at + 7] = value
}

/**
 * Reserves eight bytes for a length prefix. Pass the result to `closeU64` after writing the
 * content.
 */
export function openU64(out: Writer): number {
  if (out.position + 8 > out.buffer.length) out.reserve(8)
  out.position += 8
  return out.position
}

export function closeU64(out: Writer, contentStart: number): void {
  putU64(out.buffer, contentStart - 8, out.position - contentStart)
}

/** The scratch buffer is released if a batch grew it beyond this size. */
const KEPT_BYTES_MAX = 1 << 22

/**
 * Caches entries in the encoding of the append stream, because one `send` usually sends the same
 * entries to every follower. Call `clear` at the end of the `send`.
 */
export class SharedEntries {
  #entries: readonly Entry[] = []
  #writer = new Writer(4096)
  /** Offset of each entry's eight-byte length prefix in the scratch buffer. */
  #starts: number[] = []

  /** `count × { u64 size; Entry }`, valid until the next call. On a cache hit it only compares. */
  block(entries: readonly Entry[]): Uint8Array {
    this.#prepare(entries)
    return this.#writer.view()
  }

  /** The encoded entries without length prefixes, valid until the next call. */
  each(entries: readonly Entry[]): Uint8Array[] {
    this.#prepare(entries)
    const bytes = this.#writer.view()
    return this.#starts.map((start, at) => bytes.subarray(start + 8, this.#starts[at + 1]))
  }

  clear(): void {
    if (this.#entries.length === 0) return
    this.#entries = []
    this.#starts = []
    if (this.#writer.buffer.length > KEPT_BYTES_MAX) this.#writer = new Writer(4096)
    this.#writer.position = 0
  }

  #isPrepared(entries: readonly Entry[]): boolean {
    const known = this.#entries
    if (entries === known) return true
    if (entries.length !== known.length) return false
    for (let at = 0; at < known.length; at++) if (entries[at] !== known[at]) return false
    return true
  }

  #prepare(entries: readonly Entry[]): void {
    if (this.#isPrepared(entries)) return
    const writer = this.#writer
    writer.position = 0
    this.#entries = entries
    this.#starts = []
    for (const entry of entries) {
      this.#starts.push(writer.position)
      const start = openU64(writer)
      EntryCodec.write(entry, writer)
      closeU64(writer, start)
    }
  }
}
