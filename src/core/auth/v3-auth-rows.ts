/**
 * Users and roles of the v3 API as etcd keeps them: buckets `auth`, `authUsers` and `authRoles`.
 * The bytes are etcd's own, so that databases and hashes agree between members of both kinds.
 */

import { bytesFromText, textFromBytes } from '../../base/bytes/byte-text.js'
import type { DeferredBytes } from '../../base/bytes/deferred-bytes.js'
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { ownedBytes } from '../../base/bytes/owned-bytes.js'
import { Role, User } from '../../wire/mvccpb.js'

export type AuthBucket = 'auth' | 'authUsers' | 'authRoles'

/** Receives changes to the auth buckets. */
export interface AuthRows {
  putAuth(bucket: AuthBucket, key: Uint8Array, value: Uint8Array | DeferredBytes): void
  deleteAuth(bucket: AuthBucket, key: Uint8Array): void
}

export interface AuthRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** What the buckets hold. */
export type StoredAuth = Readonly<Record<AuthBucket, readonly AuthRow[]>>

const ENABLED_KEY = bytesFromText('authEnabled')
const REVISION_KEY = bytesFromText('authRevision')

export const userRow = (user: User): AuthRow => ({ key: user.name, value: User.encode(user) })

export const enabledRow = (isEnabled: boolean): AuthRow => ({
  key: ENABLED_KEY,
  value: new Uint8Array([isEnabled ? 1 : 0]),
})

export function revisionRow(revision: number): AuthRow {
  const value = new Uint8Array(8)
  new DataView(value.buffer).setBigUint64(0, BigInt(revision))
  return { key: REVISION_KEY, value }
}

const found = (rows: readonly AuthRow[], key: Uint8Array): Uint8Array | undefined =>
  rows.find((row) => latin1FromBytes(row.key) === latin1FromBytes(key))?.value

/** Whether authentication is enabled according to bucket `auth`. */
export function readEnabled(rows: readonly AuthRow[]): boolean {
  const value = found(rows, ENABLED_KEY)
  return value?.length === 1 && value[0] === 1
}

/** The auth revision in the bucket `auth`; 0 = it has none yet. */
export function readRevision(rows: readonly AuthRow[]): number {
  const value = found(rows, REVISION_KEY)
  if (value?.length !== 8) return 0
  return Number(new DataView(value.buffer, value.byteOffset, value.byteLength).getBigUint64(0))
}

/** Keeps no view of the row, or a restored user would take more memory than a new one. */
export function readUser({ value }: AuthRow): User {
  const user = User.decode(value)
  return { ...user, name: ownedBytes(user.name), password: ownedBytes(user.password) }
}

/** Drops permissions of an unknown type: they grant nothing, and could not be encoded again. */
export function readRole({ value }: AuthRow): Role {
  const role = Role.decode(value)
  const keyPermission = role.keyPermission
    .filter(({ permType }) => permType !== 'UNKNOWN')
    .map((one) => ({ ...one, key: ownedBytes(one.key), rangeEnd: ownedBytes(one.rangeEnd) }))
  return { name: ownedBytes(role.name), keyPermission }
}

export const nameOf = ({ name }: User | Role): string => textFromBytes(name)
