/**
 * etcd's buckets. An engine key is a one-byte bucket prefix followed by etcd's key. The prefixes
 * are in name order, so a scan of the engine visits the buckets in the order of etcd's Hash.
 * Format: docs/internals/formats/backend.md.
 */
export const BUCKETS = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const
export type Bucket = (typeof BUCKETS)[number]

/** Prefix of the first bucket; the others follow consecutively. */
const FIRST_BYTE = 0x10

export const bucketByte = (bucket: Bucket): number => FIRST_BYTE + BUCKETS.indexOf(bucket)
export const KEY_BUCKET_BYTE = bucketByte('key')

/** The bucket with this prefix, if any. */
export const bucketOfByte = (byte: number): Bucket | undefined => BUCKETS[byte - FIRST_BYTE]

/** The engine's key for a bucket's key. */
export function engineKey(bucket: Bucket, key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(key.length + 1)
  bytes[0] = bucketByte(bucket)
  bytes.set(key, 1)
  return bytes
}

/** All engine keys of a bucket. */
export function bucketRange(bucket: Bucket): {
  readonly start: Uint8Array
  readonly end: Uint8Array
} {
  const byte = bucketByte(bucket)
  return { start: new Uint8Array([byte]), end: new Uint8Array([byte + 1]) }
}

/** All engine keys of all buckets. */
export const WHOLE_RANGE = {
  start: new Uint8Array([FIRST_BYTE]),
  end: new Uint8Array([FIRST_BYTE + BUCKETS.length]),
} as const

/** Above all engine keys. */
export const UNUSED_RANGE = { start: Uint8Array.of(0xfe), end: Uint8Array.of(0xff) } as const
