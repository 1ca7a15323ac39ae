/** Formats a 64-bit member id in hex, as `etcdctl` does. */
export const idName = (id: string): string => BigInt.asUintN(64, BigInt(id)).toString(16)

/** Formats a lease id with 16 hex digits, as `etcdctl` does. */
export const leaseName = (id: string): string => idName(id).padStart(16, '0')

/** Converts a hex lease id to the signed decimal that the gateway takes. */
export function leaseOfName(name: string): string {
  const digits = name.trim()
  if (!/^[0-9a-f]{1,16}$/i.test(digits)) {
    throw new Error('A lease ID has up to 16 hex digits.')
  }
  return String(BigInt.asIntN(64, BigInt(`0x${digits}`)))
}
