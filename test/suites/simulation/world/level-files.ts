import { crc32c } from '../../../../src/base/bytes/crc32c.js'
import { bytesFromLatin1, latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import { scanLog } from '../../../../src/platform/leveldb/format/level-format.js'
import { readManifest } from '../../../../src/platform/leveldb/format/manifest-reader.js'
import type { Disk } from '../../../../src/ports/disk.js'

/** One change to an engine. Without a value it is a deletion. */
export type Change = readonly [key: string, value: Uint8Array | undefined]
export type Changes = readonly Change[]

/** The contents of LevelDB's files, oldest first. */
export interface LevelContent {
  /**
   * Each layer was flushed from a log to tables at one time. Later layers override earlier ones.
   */
  readonly layers: readonly (readonly Change[])[]
  /** The batches since. */
  readonly logs: readonly (readonly Changes[])[]
}

const LOG_BLOCK_BYTES = 32_768
const RECORD_HEADER_BYTES = 7
const [FULL, FIRST, MIDDLE, LAST] = [1, 2, 3, 4] as const
const TABLE_BLOCK_BYTES = 4096
const TABLE_ROWS_MAX = 100
const TABLE_MAGIC = 0xdb4775248b80fb57n
const HANDLES_BYTES = 40
const MASK_DELTA = 0xa282ead8
/** File numbers that a manifest reserves for future files. */
const FILES_MAX = 1000
const COMPARATOR = 'leveldb.BytewiseComparator'
const NOTHING = new Uint8Array(0)

/** A byte buffer that appends numbers and strings in LevelDB's encodings. */
class Output {
  #room = new Uint8Array(1024)
  length = 0

  get bytes(): Uint8Array {
    return this.#room.subarray(0, this.length)
  }

  put(bytes: Uint8Array): this {
    if (this.length + bytes.length > this.#room.length) {
      const larger = new Uint8Array(2 * (this.length + bytes.length))
      larger.set(this.bytes)
      this.#room = larger
    }
    this.#room.set(bytes, this.length)
    this.length += bytes.length
    return this
  }

  varint(value: number): this {
    const bytes: number[] = []
    let left = value
    for (; left >= 128; left = Math.floor(left / 128)) bytes.push((left % 128) + 128)
    return this.put(Uint8Array.of(...bytes, left))
  }

  varints(...values: readonly number[]): this {
    for (const value of values) this.varint(value)
    return this
  }

  text(bytes: Uint8Array): this {
    return this.varint(bytes.length).put(bytes)
  }

  fixed32(value: number): this {
    return this.put(Uint8Array.of(value, value >>> 8, value >>> 16, value >>> 24))
  }

  fixed64(value: bigint): this {
    return this.fixed32(Number(value & 0xffffffffn)).fixed32(Number(value >> 32n))
  }
}

/** A checksum in the form in which LevelDB stores it. */
function maskedSum(bytes: Uint8Array): number {
  const sum = crc32c(bytes, 0, bytes.length)
  return (((sum >>> 15) | (sum << 17)) + MASK_DELTA) >>> 0
}

/** A log or a manifest: records split at block boundaries. */
function logOf(records: readonly Uint8Array[]): Uint8Array {
  const log = new Output()
  for (const record of records) {
    for (let at = 0, isLast = false; !isLast; ) {
      const left = LOG_BLOCK_BYTES - (log.length % LOG_BLOCK_BYTES)
      if (left < RECORD_HEADER_BYTES) {
        log.put(new Uint8Array(left))
        continue
      }
      const end = Math.min(record.length, at + left - RECORD_HEADER_BYTES)
      isLast = end === record.length
      const type = at === 0 ? (isLast ? FULL : FIRST) : isLast ? LAST : MIDDLE
      const part = record.subarray(at, end)
      log.fixed32(maskedSum(Uint8Array.of(type, ...part)))
      log.put(Uint8Array.of(part.length, part.length >>> 8, type)).put(part)
      at = end
    }
  }
  return log.bytes
}

function batchOf(changes: Changes, sequence: number): Uint8Array {
  const batch = new Output().fixed64(BigInt(sequence)).fixed32(changes.length)
  for (const [key, value] of changes) {
    batch.put(Uint8Array.of(value === undefined ? 0 : 1)).text(bytesFromLatin1(key))
    if (value !== undefined) batch.text(value)
  }
  return batch.bytes
}

interface Table {
  readonly number: number
  readonly content: Uint8Array
  readonly smallest: Uint8Array
  readonly largest: Uint8Array
}

/** A table's internal key, with the type and sequence number of its change. */
const tableKey = ([key, value]: Change, sequence: number): Uint8Array =>
  new Output()
    .put(bytesFromLatin1(key))
    .fixed64((BigInt(sequence) << 8n) | (value === undefined ? 0n : 1n)).bytes

function tableOf(number: number, rows: Changes, firstSequence: number): Table {
  const file = new Output()
  const finish = (block: Output): readonly [offset: number, bytes: number] => {
    const offset = file.length
    // One restart point, and no compression.
    const { length } = block.fixed32(0).fixed32(1)
    block.put(Uint8Array.of(0))
    file.put(block.bytes).fixed32(maskedSum(block.bytes))
    return [offset, length]
  }
  const keys = rows.map((row, at) => tableKey(row, firstSequence + at))
  const index = new Output()
  let block = new Output()
  rows.forEach(([, value = NOTHING], at) => {
    const key = keys[at] ?? NOTHING
    block.varints(0, key.length, value.length).put(key).put(value)
    if (block.length < TABLE_BLOCK_BYTES && at < rows.length - 1) return
    const handle = new Output().varints(...finish(block)).bytes
    index.varints(0, key.length, handle.length).put(key).put(handle)
    block = new Output()
  })
  const meta = finish(new Output())
  const handles = new Output().varints(...meta, ...finish(index))
  file
    .put(handles.bytes)
    .put(new Uint8Array(HANDLES_BYTES - handles.length))
    .fixed64(TABLE_MAGIC)
  const [smallest = NOTHING, largest = NOTHING] = [keys[0], keys.at(-1)]
  return { number, content: file.bytes, smallest, largest }
}

const fileName = (number: number, ending: 'ldb' | 'log'): string =>
  `${String(number).padStart(6, '0')}.${ending}`

/** Writes what LevelDB would have in a directory. The manifest has its history, layer by layer. */
export function writeLevelFiles(disk: Disk, directory: string, content: LevelContent): void {
  disk.makeDirectory(directory)
  const write = (name: string, bytes: Uint8Array): void => {
    const file = disk.open(`${directory}/${name}`, { create: true, isDurable: true })
    file.writeSync(bytes, 0)
    file.close()
  }
  let number = 3
  let sequence = 0
  const edits: Uint8Array[] = []
  for (const layer of content.layers) {
    const rows = [...layer].sort(([a], [b]) => (a < b ? -1 : 1))
    const tables: Table[] = []
    for (let at = 0; at < rows.length; at += TABLE_ROWS_MAX)
      tables.push(tableOf(number++, rows.slice(at, at + TABLE_ROWS_MAX), sequence + at + 1))
    for (const table of tables) write(fileName(table.number, 'ldb'), table.content)
    sequence += rows.length
    // The number of the log that was in use at that time. Only the last layer's log still exists.
    edits.push(editOf(tables, { logNumber: number, lastSequence: sequence }))
    number++
  }
  number--
  for (const batches of content.logs) {
    const records = batches.map((changes) => {
      const batch = batchOf(changes, sequence + 1)
      sequence += changes.length
      return batch
    })
    write(fileName(number++, 'log'), logOf(records))
  }
  write('MANIFEST-000002', logOf(edits))
  write('CURRENT', bytesFromLatin1('MANIFEST-000002\n'))
}

/** The manifest's version edit for a log that was flushed to tables. */
function editOf(
  tables: readonly Table[],
  now: { readonly logNumber: number; readonly lastSequence: number },
): Uint8Array {
  const record = new Output().varint(1).text(bytesFromLatin1(COMPARATOR))
  record.varints(2, now.logNumber, 9, 0, 3, now.logNumber + FILES_MAX, 4, now.lastSequence)
  for (const { number, content, smallest, largest } of tables)
    record.varints(7, 0, number, content.length).text(smallest).text(largest)
  return record.bytes
}

/** Reads numbers and strings. Throws on truncated input, where LevelDB fails. */
class Input {
  readonly #bytes: Uint8Array
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length
  }

  take(length: number): Uint8Array {
    const end = this.#at + length
    if (end > this.#bytes.length) throw new Error('Corruption: bad entry in block')
    const taken = this.#bytes.subarray(this.#at, end)
    this.#at = end
    return taken
  }

  varint(): number {
    let value = 0
    for (let factor = 1; ; factor *= 128) {
      const [byte = 0] = this.take(1)
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
  }

  text(): Uint8Array {
    return this.take(this.varint())
  }
}

/** The entries of a block, without verifying its checksum. */
function* entriesOf(
  table: Uint8Array,
  handle: Uint8Array,
): Generator<readonly [Uint8Array, Uint8Array]> {
  const place = new Input(handle)
  const offset = place.varint()
  const block = new Input(table.subarray(offset, offset + place.varint() - 8))
  while (!block.isAtEnd) {
    const [shared, keyBytes, valueBytes] = [block.varint(), block.varint(), block.varint()]
    if (shared !== 0) throw new Error('Corruption: bad entry in block')
    yield [block.take(keyBytes), block.take(valueBytes)]
  }
}

function* rowsOf(table: Uint8Array): Generator<Change> {
  const footer = new Input(table.subarray(-HANDLES_BYTES - 8))
  footer.varint()
  footer.varint()
  const index = new Output().varints(footer.varint(), footer.varint()).bytes
  for (const [, handle] of entriesOf(table, index))
    for (const [key, value] of entriesOf(table, handle))
      yield [latin1FromBytes(key.subarray(0, -8)), key.at(-8) === 1 ? value.slice() : undefined]
}

/** The records that LevelDB finds. After a corrupt one, it continues at the next block. */
function recordsOf(bytes: Uint8Array): readonly Uint8Array[] {
  const { records, damage } = scanLog(bytes)
  if (damage === undefined) return records
  const next = (Math.floor(damage.offset / LOG_BLOCK_BYTES) + 1) * LOG_BLOCK_BYTES
  return next >= bytes.length ? records : [...records, ...recordsOf(bytes.subarray(next))]
}

function* changesOf(batch: Uint8Array): Generator<Change> {
  const input = new Input(batch)
  input.take(12)
  while (!input.isAtEnd) {
    const [type] = input.take(1)
    yield [latin1FromBytes(input.text()), type === 1 ? input.text().slice() : undefined]
  }
}

/**
 * Reads a directory as LevelDB does: it verifies no table, skips unreadable parts of a log, and
 * starts empty if nothing lists the files.
 */
export function readLevelFiles(disk: Disk, directory: string): Map<string, Uint8Array> {
  const rows = new Map<string, Uint8Array>()
  const take = (changes: Iterable<Change>): void => {
    for (const [key, value] of changes) {
      if (value === undefined) rows.delete(key)
      else rows.set(key, value)
    }
  }
  const names = disk.list(directory)
  if (!names.includes('CURRENT')) return rows
  const current = latin1FromBytes(disk.read(`${directory}/CURRENT`)).trim()
  const manifest = names.includes(current)
    ? readManifest(recordsOf(disk.read(`${directory}/${current}`)))
    : undefined
  if (manifest === undefined) throw new Error('Corruption: the list of files cannot be read')
  for (const number of [...manifest.tables.keys()].sort((a, b) => a - b))
    take(rowsOf(disk.read(`${directory}/${fileName(number, 'ldb')}`)))
  for (const name of names) {
    if (!name.endsWith('.log') || Number.parseInt(name, 10) < manifest.logNumber) continue
    for (const batch of recordsOf(disk.read(`${directory}/${name}`))) take(changesOf(batch))
  }
  return rows
}
