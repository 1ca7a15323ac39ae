import type { DeferredBytes } from '../../base/bytes/deferred-bytes.js'
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { invariant } from '../../base/invariant.js'
import { type Permission, Role } from '../../wire/mvccpb.js'
import { isSameRange, type RangeBytes } from './permissions.js'

const encodedBytesOf = (permission: Permission): number =>
  Role.encode({ keyPermission: [permission] }).length

/**
 * A role with its permissions, sorted by key. etcd stores a role as one row. That row is encoded
 * once per backend flush, so a change costs only a binary search and a move of references.
 */
export class StoredRole {
  readonly name: Uint8Array
  readonly #permissions: Permission[]
  #rowBytes: number

  constructor(role: Role) {
    this.name = role.name
    this.#permissions = [...role.keyPermission]
    this.#rowBytes = Role.encode(role).length
  }

  /** Changes with the role. */
  get permissions(): readonly Permission[] {
    return this.#permissions
  }

  /** The value of the role's row. Valid until the next change, which must replace it. */
  get row(): DeferredBytes {
    const length = this.#rowBytes
    const encode = (): Uint8Array => {
      const value = Role.encode({ name: this.name, keyPermission: this.#permissions })
      invariant(value.length === length, 'a role has the size that its changes add up to')
      return value
    }
    return { length, encode }
  }

  /**
   * Adds a permission, or changes the type of one with the same range. etcd compares only the first
   * permission with the same key, so another range that starts at that key is listed twice.
   */
  grant(permission: Permission): 'added' | 'replaced' {
    const [start, end] = this.#spanOf(permission.key)
    const first = this.#permissions[start]
    this.#rowBytes += encodedBytesOf(permission)
    if (first === undefined || !isSameRange(first, permission)) {
      this.#permissions.splice(end, 0, permission)
      return 'added'
    }
    this.#rowBytes -= encodedBytesOf(first)
    this.#permissions[start] = permission
    return 'replaced'
  }

  /** Removes all permissions with this range. Returns whether there was one. */
  revoke(range: RangeBytes): boolean {
    const [start, end] = this.#spanOf(range.key)
    const count = this.#permissions.length
    for (let at = end - 1; at >= start; at--) {
      const held = this.#permissions[at]
      if (held === undefined || !isSameRange(held, range)) continue
      this.#rowBytes -= encodedBytesOf(held)
      this.#permissions.splice(at, 1)
    }
    return this.#permissions.length < count
  }

  /** The positions [start, end) of the permissions with this key. */
  #spanOf(keyBytes: Uint8Array): readonly [number, number] {
    const key = latin1FromBytes(keyBytes)
    return [this.#firstFrom(key), this.#firstFrom(`${key}\0`)]
  }

  /** The position of the first permission whose key is not less than `key`. */
  #firstFrom(key: string): number {
    let low = 0
    let high = this.#permissions.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const held = this.#permissions[middle]
      if (held !== undefined && latin1FromBytes(held.key) < key) low = middle + 1
      else high = middle
    }
    return low
  }
}
