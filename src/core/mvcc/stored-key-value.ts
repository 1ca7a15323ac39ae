import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import { type LeaseId, leaseId, type Revision, revision } from '../../base/ids.js'
import type { Encodable } from '../../wire/codec.js'
import { KeyValue } from '../../wire/mvccpb.js'
import { Reader } from '../../wire/reader.js'
import { SlabWriter } from '../../wire/slab-writer.js'

const rows = new SlabWriter()
/** Maximum size of the tags, lengths and numbers of a KeyValue. */
export const FIELDS_BYTES_MAX = 64
/** The tag of `KeyValue.value`. */
export const VALUE_TAG = (5 << 3) | 2

/** Encodes one revision of a key once: row, event and response all carry these bytes. */
export function encodeKeyValue(keyValue: Encodable<typeof KeyValue>): Uint8Array {
  const { key, value } = keyValue
  const bytesMax = (key?.length ?? 0) + (value?.length ?? 0) + FIELDS_BYTES_MAX
  KeyValue.write(keyValue, rows.begin(bytesMax))
  return rows.end()
}

/** The value of a tombstone row: a KeyValue with only the key. */
export const encodeTombstone = (key: string): Uint8Array =>
  encodeKeyValue({ key: bytesFromLatin1(key) })

/** Size of `encodeTombstone` for a key of this length, without encoding it. */
export function tombstoneBytes(length: number): number {
  let bytes = 2 + length
  for (let rest = length >>> 7; rest > 0; rest >>>= 7) bytes++
  return bytes
}

/** All fields of a stored KeyValue except its value. */
interface StoredMetadata {
  readonly key: string
  readonly createRevision: Revision
  readonly modRevision: Revision
  readonly version: number
  readonly lease: LeaseId
}

const NONE = leaseId(0n)

/** Decodes everything but the value. Throws WireError if `encoded` is not a KeyValue. */
export function readStoredMetadata(encoded: Uint8Array): StoredMetadata {
  const reader = new Reader(encoded)
  const end = encoded.length
  let key = ''
  let createRevision = 0
  let modRevision = 0
  let version = 0
  let lease = NONE
  while (reader.position < end) {
    const tag = reader.uint32()
    switch (tag) {
      case 10:
        key = latin1FromBytes(reader.bytes(end))
        break
      case 16:
        createRevision = reader.signedCounter()
        break
      case 24:
        modRevision = reader.signedCounter()
        break
      case 32:
        version = reader.signedCounter()
        break
      case 48:
        lease = leaseId(reader.signedId())
        break
      default:
        reader.skip(tag, end)
    }
  }
  return {
    key,
    createRevision: revision(createRevision),
    modRevision: revision(modRevision),
    version,
    lease,
  }
}

/** Advances a reader of a KeyValue to the bytes of its key, and returns their number. */
export function seekStoredKey(reader: Reader): number {
  const end = reader.bytesIn.length
  while (reader.position < end) {
    const tag = reader.uint32()
    if (tag === 10) return reader.length(end)
    reader.skip(tag, end)
  }
  return 0
}

/** The key of an encoded KeyValue as a latin1 string. */
export function readStoredKey(encoded: Uint8Array): string {
  const reader = new Reader(encoded)
  const length = seekStoredKey(reader)
  const start = encoded.byteOffset + reader.position
  return latin1FromBytes(new Uint8Array(encoded.buffer, start, length))
}

/** The same revision with its value left out (keys_only). */
export function withoutValue(encoded: Uint8Array): Uint8Array {
  const { value: _, ...metadata } = KeyValue.decode(encoded)
  return KeyValue.encode(metadata)
}

/** Passes encoded bytes off as KeyValues, so that they are written without being decoded. */
export function asKeyValues(encoded: readonly Uint8Array[]): readonly KeyValue[] {
  return encoded as readonly unknown[] as readonly KeyValue[]
}
