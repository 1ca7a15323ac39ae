/** The permissions of roles, and the keys that they cover. */
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { Permission } from '../../wire/mvccpb.js'
import { KeyRanges, keyRange } from './key-ranges.js'

/** A type of access to keys. */
export type AccessType = 'read' | 'write'
export type AllowedKeys = Readonly<Record<AccessType, KeyRanges>>

/** The readable and the writable keys under a role's permissions. */
export function allowedKeysOf(permissions: readonly Permission[]): AllowedKeys {
  const rangesOf = (other: Permission['permType']): KeyRanges =>
    new KeyRanges(
      permissions
        // As in etcd, an empty key sorts after all others, so such a permission grants nothing.
        .filter(({ key, permType }) => key.length > 0 && permType !== other)
        .map(({ key, rangeEnd }) => keyRange(latin1FromBytes(key), latin1FromBytes(rangeEnd))),
    )
  return { read: rangesOf('WRITE'), write: rangesOf('READ') }
}

export type RangeBytes = Pick<Permission, 'key' | 'rangeEnd'>

export const isSameRange = (a: RangeBytes, b: RangeBytes): boolean =>
  latin1FromBytes(a.key) === latin1FromBytes(b.key) &&
  latin1FromBytes(a.rangeEnd) === latin1FromBytes(b.rangeEnd)

/** Whether this is a single key, a non-empty range, or all keys from a key on. */
export function isRange({ key, rangeEnd }: RangeBytes): boolean {
  if (key.length === 0) return false
  const { start, end } = keyRange(latin1FromBytes(key), latin1FromBytes(rangeEnd))
  return start < end
}

/** Extends the allowed keys by one more permission. */
export function allowAlso(allowed: AllowedKeys, { key, rangeEnd, permType }: Permission): void {
  const range = keyRange(latin1FromBytes(key), latin1FromBytes(rangeEnd))
  if (permType !== 'WRITE') allowed.read.add(range)
  if (permType !== 'READ') allowed.write.add(range)
}
