// The pure layers cannot use `node:crypto`.
import { sha1 } from '@noble/hashes/legacy.js'

/**
 * The first 8 bytes of the SHA-1 digest as a big-endian unsigned number, which is how etcd derives
 * member and cluster ids. Not for security.
 */
export function sha1Id(input: Uint8Array): bigint {
  const digest = sha1(input)
  return new DataView(digest.buffer, digest.byteOffset, digest.byteLength).getBigUint64(0)
}
