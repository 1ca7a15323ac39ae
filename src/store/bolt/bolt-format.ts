/**
 * The page format of bbolt, etcd's database. All integers are little-endian.
 *
 * | offset | page header, 16 bytes |
 * |---|---|
 * | 0 | u64: page id, which is its position in the file |
 * | 8 | u16: branch 1, leaf 2, meta 4, freelist 16 |
 * | 10 | u16: number of elements |
 * | 12 | u32: number of overflow pages |
 *
 * Elements of 16 bytes follow, then their keys and values. A leaf element holds flags (1: the value
 * is a bucket), the offset from the element to its key, the key length and the value length. A
 * branch element holds the offset, the key length and the u64 id of the child with that first key.
 */
export const HEADER_BYTES = 16
export const ELEMENT_BYTES = 16
export const PAGE_BRANCH = 0x01
export const PAGE_LEAF = 0x02
export const PAGE_META = 0x04
export const PAGE_FREELIST = 0x10
export const ELEMENT_IS_BUCKET = 0x01
/**
 * A bucket's value starts with its root page (0 if an inline leaf follows) and a sequence number.
 */
export const BUCKET_HEADER_BYTES = 16
/** The freelist page id of a file that does not store its freelist. */
export const NO_FREELIST = 0xffff_ffff_ffff_ffffn

/** Follows the header of pages 0 and 1. The valid one with the later transaction is current. */
export const META = {
  bytes: 64,
  /** The FNV-1a checksum covers the bytes before it. */
  checkedBytes: 56,
  magic: 0xed0cdaed,
  version: 2,
} as const

/**
 * A range of a meta page that bbolt never reads. It writes zeros there with each transaction, and
 * in each copy of a database, so an annotation cannot outlive the contents that it describes.
 */
export const ANNOTATION = { offset: 256, bytes: 256 } as const

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)

/** Number of leading bytes that `beginsDatabase` needs. */
export const DATABASE_MAGIC_END = HEADER_BYTES + 4

/** Whether these are the first bytes of a bbolt file. */
export const beginsDatabase = (header: Uint8Array): boolean =>
  header.length >= DATABASE_MAGIC_END && viewOf(header).getUint32(HEADER_BYTES, true) === META.magic

/** 64-bit FNV-1a, the checksum of a meta page. */
export function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  return hash
}
