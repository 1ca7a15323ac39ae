import { crc32c } from '../../../base/bytes/crc32c.js'
import { Writer } from '../../../wire/writer.js'
import { masked, TABLE_MAGIC } from './level-format.js'
import { KEY_TRAILER_BYTES } from './sorted-run.js'

/** LevelDB's default block size. */
const BLOCK_BYTES = 4096
/** Every nth entry stores its full key, so that readers can seek. */
const RESTART_INTERVAL = 16
const HANDLE_BYTES_MAX = 20
/** The trailer of a block: its compression type and checksum. */
const BLOCK_TAIL_BYTES = 5
/** Three lengths of up to 5 bytes each. */
const ENTRY_HEAD_BYTES_MAX = 15
/** The trailer of every key: type "value", sequence number 1. */
const TAIL = Uint8Array.of(1, 1, 0, 0, 0, 0, 0, 0)

/** Sorts before all keys, including the empty key. */
const NO_KEY = new Uint8Array()

/** Writes the entries of one block, with prefix-compressed keys. */
class BlockWriter {
  readonly #restartInterval: number
  readonly #writer = new Writer(2 * BLOCK_BYTES)
  readonly #restarts: number[] = []
  #count = 0

  constructor(restartInterval: number) {
    this.#restartInterval = restartInterval
  }

  get bytes(): number {
    return this.#writer.position
  }

  /** `shared`: how many bytes the key has in common with the one before it. */
  add(key: Uint8Array, shared: number, value: Uint8Array): void {
    const writer = this.#writer
    const isRestart = this.#count % this.#restartInterval === 0
    if (isRestart) this.#restarts.push(writer.position)
    this.#count += 1
    const from = isRestart ? 0 : shared
    writer.reserve(ENTRY_HEAD_BYTES_MAX + key.length + KEY_TRAILER_BYTES + value.length)
    writer.uint32(from)
    writer.uint32(key.length + KEY_TRAILER_BYTES - from)
    writer.uint32(value.length)
    const { buffer } = writer
    let at = writer.position
    for (let index = from; index < key.length; index++) buffer[at++] = key[index] as number
    for (let index = 0; index < KEY_TRAILER_BYTES; index++) buffer[at++] = TAIL[index] as number
    buffer.set(value, at)
    writer.position = at + value.length
  }

  /** The finished block with its trailer, as a view that is valid until the next `add`. */
  end(): Uint8Array {
    const writer = this.#writer
    if (this.#restarts.length === 0) this.#restarts.push(0)
    for (const restart of this.#restarts) writer.raw(word(restart))
    writer.raw(word(this.#restarts.length))
    // Not compressed.
    writer.byte(0)
    writer.raw(word(masked(crc32c(writer.buffer, 0, writer.position))))
    const block = writer.view()
    writer.position = 0
    this.#restarts.length = 0
    this.#count = 0
    return block
  }
}

function word(value: number): Uint8Array {
  return Uint8Array.of(value, value >>> 8, value >>> 16, value >>> 24)
}

/** A key with its trailer, as stored in tables. */
function internalKey(key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(key.length + KEY_TRAILER_BYTES)
  bytes.set(key)
  bytes.set(TAIL, key.length)
  return bytes
}

/** The keys of a table must be strictly ascending. */
export class KeysNotInOrder extends RangeError {
  override readonly name = 'KeysNotInOrder'

  constructor() {
    super('keys are not in order')
  }
}

/** The metadata of a table, for the manifest. */
export interface WrittenTable {
  readonly bytes: number
  /** Number of entries. */
  readonly count: number
  /** Internal keys, with their trailers. */
  readonly firstKey: Uint8Array
  readonly lastKey: Uint8Array
}

/** Writes one LevelDB table from entries in key order. Output is buffered until `take`. */
export class TableWriter {
  /** Entries so far. */
  count = 0
  readonly #out = new Writer()
  readonly #entries = new BlockWriter(RESTART_INTERVAL)
  readonly #index = new BlockWriter(1)
  /** Bytes that were taken. */
  #taken = 0
  #firstKey: Uint8Array | undefined
  #lastKey: Uint8Array

  /** `lastKey` is the last key of the previous table; all keys must sort after it. */
  constructor(lastKey: Uint8Array = NO_KEY) {
    this.#lastKey = lastKey
  }

  /** The key that was added last, here or to the table before. */
  get lastKey(): Uint8Array {
    return this.#lastKey
  }

  /** Bytes so far, excluding the current block. */
  get bytes(): number {
    return this.#taken + this.#out.position
  }

  /** Bytes that `take` would return. */
  get waitingBytes(): number {
    return this.#out.position
  }

  /**
   * Adds an entry, whose key must not change afterwards. Throws KeysNotInOrder unless the key sorts
   * after the previous one.
   */
  add(key: Uint8Array, value: Uint8Array): void {
    const last = this.#lastKey
    const both = Math.min(key.length, last.length)
    let shared = 0
    while (shared < both && key[shared] === last[shared]) shared++
    const isAfter =
      shared < both
        ? (key[shared] as number) > (last[shared] as number)
        : key.length > last.length || last === NO_KEY
    if (!isAfter) throw new KeysNotInOrder()
    this.#firstKey ??= internalKey(key)
    this.#entries.add(key, shared, value)
    this.count += 1
    this.#lastKey = key
    if (this.#entries.bytes >= BLOCK_BYTES) this.#endBlock()
  }

  /** The output since the last call, valid until the next `add`. */
  take(): Uint8Array {
    const taken = this.#out.view()
    this.#taken += taken.length
    this.#out.position = 0
    return taken
  }

  /** Finishes the table. Call `take` afterwards for the remaining bytes. */
  end(): WrittenTable {
    if (this.#entries.bytes > 0) this.#endBlock()
    const filters = this.#write(new BlockWriter(1).end())
    const index = this.#write(this.#index.end())
    const out = this.#out
    const start = out.position
    for (const handle of [filters, index]) out.raw(handle)
    out.raw(new Uint8Array(2 * HANDLE_BYTES_MAX - (out.position - start)))
    const magic = new Uint8Array(8)
    new DataView(magic.buffer).setBigUint64(0, TABLE_MAGIC, true)
    out.raw(magic)
    return {
      bytes: this.bytes,
      count: this.count,
      firstKey: this.#firstKey ?? new Uint8Array(),
      lastKey: internalKey(this.#lastKey),
    }
  }

  #endBlock(): void {
    this.#index.add(this.#lastKey, 0, this.#write(this.#entries.end()))
  }

  /** Appends a block, and returns its encoded handle for the index. */
  #write(block: Uint8Array): Uint8Array {
    const handle = new Writer(HANDLE_BYTES_MAX)
    handle.counter(this.bytes)
    handle.counter(block.length - BLOCK_TAIL_BYTES)
    this.#out.raw(block)
    return handle.view()
  }
}
