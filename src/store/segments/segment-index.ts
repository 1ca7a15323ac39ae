/**
 * The key index at the end of a sealed segment. It has everything that a start needs to know of
 * each row: revision, size, checksum, and the row's KeyValue without its `value` field.
 */

import { isBytes } from '../../base/any-realm.js'
import { getWord, putWord } from '../../base/bytes/words.js'
import type { NewValue, Row } from '../../core/mvcc/rows.js'
import { VALUE_TAG } from '../../core/mvcc/stored-key-value.js'
import { KeyValue } from '../../wire/mvccpb.js'
import { Reader } from '../../wire/reader.js'
import { Writer } from '../../wire/writer.js'
import { RowTable } from './row-table.js'

/** A segment is sealed when its index has this size, which bounds the work of a start on it. */
export const INDEX_BYTES_MAX = 2 * 1024 * 1024

/** Four varints and a checksum. */
const NUMBERS_BYTES_MAX = 32

/** Builds the index of a segment, row by row. */
export class SegmentIndexWriter {
  readonly #writer = new Writer()
  #lastMain = 0

  get bytes(): number {
    return this.#writer.position
  }

  add({ main, sub, isTombstone, value: whole }: Row<NewValue>, checksum: number): void {
    const value = isBytes(whole) ? whole : whole.metadata
    const writer = this.#writer
    const reader = new Reader(value)
    const cutFrom = skipValueField(reader, value.length)
    const cutUntil = reader.position
    const keptBytes = value.length - (cutUntil - cutFrom)
    writer.reserve(NUMBERS_BYTES_MAX + keptBytes)
    writer.counter(main - this.#lastMain)
    this.#lastMain = main
    writer.counter(2 * sub + (isTombstone ? 1 : 0))
    writer.uint32(whole.length)
    writer.uint32(keptBytes)
    const { buffer } = writer
    let at = writer.position
    putWord(buffer, at, checksum)
    at += 4
    for (let from = 0; from < cutFrom; from++) buffer[at++] = value[from] as number
    for (let from = cutUntil; from < value.length; from++) buffer[at++] = value[from] as number
    writer.position = at
  }

  /** The encoded index. Valid until the next row is added. */
  view(): Uint8Array {
    return this.#writer.view()
  }
}

/**
 * Advances past the `value` field of a KeyValue, and returns the offset of that field; the end if
 * there is none. Throws WireError if the bytes are no protobuf message.
 */
function skipValueField(reader: Reader, end: number): number {
  while (reader.position < end) {
    const start = reader.position
    const tag = reader.tag()
    reader.skip(tag, end)
    if (tag === VALUE_TAG) return start
  }
  return end
}

/** Receives a row whose KeyValue may lack its `value` field, and the size of the whole KeyValue. */
export type OnIndexedRow = (row: Row, valueBytes: number) => void

/** Adds each row of an index to `table`, and then passes it to `onRow`. */
export function readSegmentIndex(index: Uint8Array, table: RowTable, onRow: OnIndexedRow): void {
  const reader = new Reader(index)
  let main = 0
  while (reader.position < index.length) {
    main += reader.counter()
    const flagged = reader.counter()
    const sub = flagged >>> 1
    const isTombstone = (flagged & 1) === 1
    const valueBytes = reader.uint32()
    const keptBytes = reader.uint32()
    const at = reader.position + 4
    table.push(main, sub, isTombstone, valueBytes, getWord(index, reader.position))
    reader.position = at + keptBytes
    const value = new Uint8Array(index.buffer, index.byteOffset + at, keptBytes)
    onRow({ main, sub, isTombstone, value }, valueBytes)
  }
}

/** The key of the row at a position. Cost: decodes the whole index. */
export function keyInIndex(index: Uint8Array, position: number): Uint8Array | undefined {
  const table = new RowTable()
  let key: Uint8Array | undefined
  readSegmentIndex(index, table, ({ value }) => {
    if (table.count === position + 1) key = KeyValue.decode(value).key
  })
  return key
}
