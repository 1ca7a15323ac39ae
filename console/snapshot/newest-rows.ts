import { type ByteString, fromBytes, toBytes } from '../../src/base/bytes/byte-string.js'
import {
  ROW_KEY_BYTES,
  readMain,
  readSub,
  TOMBSTONE_KEY_BYTES,
} from '../../src/core/mvcc/row-key.js'
import type { ImportEntry } from '../../src/key-restore/files/import-file.js'
import { Reader, WireError } from '../../src/wire/reader.js'
import { sizeText } from '../data/format-numbers.js'

/** Tags of the fields of mvccpb.KeyValue. */
const TAG = { key: 10, value: 42, lease: 48 } as const
/** The approximate memory overhead per key in a browser. */
const ENTRY_BYTES = 100

interface Row {
  readonly main: number
  readonly sub: number
  /** Undefined = the key was deleted. */
  readonly value: ByteString | undefined
  readonly hasLease: boolean
}

/** The newest revision of each key with a prefix, from rows of the bucket `key` in any order. */
export class NewestRows {
  readonly #prefix: Uint8Array
  readonly #bytesMax: number
  readonly #rows = new Map<ByteString, Row>()
  #bytes = 0

  constructor(prefix: ByteString, bytesMax: number) {
    this.#prefix = toBytes(prefix)
    this.#bytesMax = bytesMax
  }

  /** Throws WireError for a malformed row, and Error once the keys exceed `bytesMax`. */
  add(row: Readonly<{ revision: Uint8Array; keyValue: Uint8Array }>): void {
    const { revision, keyValue } = row
    const isDeleted = revision.length === TOMBSTONE_KEY_BYTES
    if (!isDeleted && revision.length !== ROW_KEY_BYTES) throw new WireError('no revision')
    const fields = fieldsOf(keyValue)
    if (!this.#prefix.every((byte, at) => fields.key[at] === byte)) return
    const key = fromBytes(fields.key)
    const [main, sub] = [readMain(revision), readSub(revision)]
    const known = this.#rows.get(key)
    if (known !== undefined && (known.main - main || known.sub - sub) > 0) return
    const value = isDeleted ? undefined : fromBytes(fields.value)
    this.#rows.set(key, { main, sub, value, hasLease: fields.hasLease })
    if (known === undefined) this.#bytes += key.length + ENTRY_BYTES
    this.#bytes += (value?.length ?? 0) - (known?.value?.length ?? 0)
    if (this.#bytes > this.#bytesMax) {
      const limit = sizeText(this.#bytesMax)
      throw new Error(
        `These keys exceed ${limit}. Import them in several steps, with longer prefixes.`,
      )
    }
  }

  /** The keys that were not deleted, in bytewise order, and how many of them had a lease. */
  liveEntries(): Readonly<{ entries: ImportEntry[]; leased: number }> {
    const entries: ImportEntry[] = []
    let leased = 0
    for (const [key, { value, hasLease }] of this.#rows) {
      if (value === undefined) continue
      entries.push({ key, value })
      if (hasLease) leased++
    }
    return { entries: entries.sort((left, right) => (left.key < right.key ? -1 : 1)), leased }
  }
}

/** Returns views into the row, to avoid copying: most rows do not match the prefix. */
function fieldsOf(
  keyValue: Uint8Array,
): Readonly<{ key: Uint8Array; value: Uint8Array; hasLease: boolean }> {
  const reader = new Reader(keyValue)
  const end = keyValue.length
  let key: Uint8Array | undefined
  let value = keyValue.subarray(0, 0)
  let hasLease = false
  while (reader.position < end) {
    const tag = reader.uint32()
    if (tag === TAG.key) key = reader.bytes(end)
    else if (tag === TAG.value) value = reader.bytes(end)
    else if (tag === TAG.lease) hasLease = reader.id() !== 0n
    else reader.skip(tag, end)
  }
  if (key === undefined || key.length === 0) throw new WireError('no key')
  return { key, value, hasLease }
}
