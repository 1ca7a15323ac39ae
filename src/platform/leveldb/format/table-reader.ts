/** Reads the entries of an uncompressed LevelDB table that `checkTable` has verified. */
import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { Disk } from '../../../ports/disk.js'
import { Cursor } from './level-cursor.js'
import { FOOTER_BYTES, type Handle, readHandle, viewOf } from './level-format.js'

/** The end of each key in a table: its type and sequence number. */
const KEY_TRAILER_BYTES = 8
/** Consecutive blocks are read together, up to this size. */
const READ_BYTES = 128 * 1024

/** One version of a key. */
export interface TableEntry {
  /** As latin1, which sorts like the bytes. */
  readonly key: string
  readonly sequence: number
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined
}

/** A key of a table or a manifest without its trailer, as latin1. */
export const userKey = (key: Uint8Array): string =>
  latin1FromBytes(key.subarray(0, -KEY_TRAILER_BYTES))

function* rawEntries(block: Uint8Array): Generator<Readonly<{ key: string; bytes: Uint8Array }>> {
  const end = block.length - 4 * (viewOf(block).getUint32(block.length - 4, true) + 1)
  const cursor = new Cursor(block)
  const take = (length: number): Uint8Array => {
    cursor.skip(length)
    return block.subarray(cursor.at - length, cursor.at)
  }
  for (let key = ''; cursor.at < end; ) {
    const [shared, keyBytes, valueBytes] = [cursor.varint(), cursor.varint(), cursor.varint()]
    key = key.slice(0, shared) + latin1FromBytes(take(keyBytes))
    yield { key, bytes: take(valueBytes) }
  }
}

/** The entries of a data block. The values are views of `block`. */
export function* blockEntries(block: Uint8Array): Generator<TableEntry> {
  for (const { key, bytes } of rawEntries(block)) {
    const typeAt = key.length - KEY_TRAILER_BYTES
    let sequence = 0
    for (let at = key.length - 1; at > typeAt; at--) sequence = sequence * 256 + key.charCodeAt(at)
    yield { key: key.slice(0, typeAt), sequence, value: key[typeAt] === '\0' ? undefined : bytes }
  }
}

/** The last key and the location of each data block. */
export function* blockHandles(index: Uint8Array): Generator<readonly [lastKey: string, Handle]> {
  for (const { key, bytes } of rawEntries(index)) {
    yield [key.slice(0, -KEY_TRAILER_BYTES), readHandle(new Cursor(bytes))]
  }
}

/** The entries from key `start` on, in key order. Throws DiskError. */
export function* tableEntries(
  disk: Disk,
  table: { readonly path: string; readonly bytes: number },
  start: string,
): Generator<TableEntry> {
  const read = ({ offset, bytes }: Handle): Uint8Array => {
    const content = new Uint8Array(Math.min(bytes, table.bytes - offset))
    return content.subarray(0, disk.readInto(table.path, offset, content))
  }
  const footer = new Cursor(read({ offset: table.bytes - FOOTER_BYTES, bytes: FOOTER_BYTES }))
  readHandle(footer)
  let window: Uint8Array = new Uint8Array(0)
  let windowStart = 0
  for (const [lastKey, { offset, bytes }] of blockHandles(read(readHandle(footer)))) {
    if (lastKey < start) continue
    if (offset + bytes > windowStart + window.length) {
      window = read({ offset, bytes: Math.max(bytes, READ_BYTES) })
      windowStart = offset
    }
    const block = window.subarray(offset - windowStart, offset - windowStart + bytes)
    for (const entry of blockEntries(block)) if (entry.key >= start) yield entry
  }
}
