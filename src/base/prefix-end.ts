/**
 * The exclusive end of the range of keys that start with `prefix`: the prefix with its last byte
 * below 0xff incremented. If there is no such byte the range is unbounded, which etcd writes as
 * `\0`.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte !== 0xff)
  if (last < 0) return new Uint8Array(1)
  // `slice` of a Buffer returns a view, so incrementing it would change the prefix.
  const end = new Uint8Array(prefix.subarray(0, last + 1))
  end[last] = (end[last] ?? 0) + 1
  return end
}
