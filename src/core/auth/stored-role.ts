import type { DeferredBytes } from '../../base/bytes/deferred-bytes.js'
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import { SortedMap } from '../../base/collections/sorted-map.js'
import { invariant } from '../../base/invariant.js'
import { type Permission, Role } from '../../wire/mvccpb.js'
import {
  type AllowedKeys,
  allowAlso,
  allowedKeysOf,
  isSameRange,
  type RangeBytes,
} from './permissions.js'

const encodedBytesOf = (permission: Permission): number =>
  Role.encode({ keyPermission: [permission] }).length

/**
 * A role with its permissions, sorted by key. etcd stores a role as one row. That row is encoded
 * once per backend flush, so a change costs only a binary search.
 */
export class StoredRole {
  readonly name: Uint8Array
  /** The permissions that start at each key, in the order of their grants. */
  readonly #byKey = new SortedMap<Permission[]>()
  #rowBytes: number
  #allowedKeys: AllowedKeys | undefined = undefined

  constructor(role: Role) {
    this.name = role.name
    for (const permission of role.keyPermission) this.#append(permission)
    this.#rowBytes = Role.encode(role).length
  }

  /** A copy. Cost: all permissions. */
  get permissions(): readonly Permission[] {
    return this.#byKey.valueArray().flat()
  }

  /** Computed on first use, and cached until the role loses a permission. */
  get allowedKeys(): AllowedKeys {
    this.#allowedKeys ??= allowedKeysOf(this.permissions)
    return this.#allowedKeys
  }

  /** The value of the role's row. Valid until the next change, which must replace it. */
  get row(): DeferredBytes {
    const length = this.#rowBytes
    const encode = (): Uint8Array => {
      const value = Role.encode({ name: this.name, keyPermission: this.permissions })
      invariant(value.length === length, 'the tracked size of a role equals its encoded size')
      return value
    }
    return { length, encode }
  }

  /**
   * Adds a permission, or changes the type of one with the same range. etcd compares only the first
   * permission with the same key, so another range that starts at that key is listed twice.
   */
  grant(permission: Permission): void {
    const held = this.#byKey.get(latin1FromBytes(permission.key)) ?? []
    const [first] = held
    this.#rowBytes += encodedBytesOf(permission)
    if (first === undefined || !isSameRange(first, permission)) {
      this.#append(permission)
      if (this.#allowedKeys !== undefined) allowAlso(this.#allowedKeys, permission)
      return
    }
    this.#rowBytes -= encodedBytesOf(first)
    held[0] = permission
    this.#allowedKeys = undefined
  }

  /** Removes all permissions with this range. Returns whether there was one. */
  revoke(range: RangeBytes): boolean {
    const key = latin1FromBytes(range.key)
    const held = this.#byKey.get(key) ?? []
    const kept: Permission[] = []
    for (const permission of held) {
      if (isSameRange(permission, range)) this.#rowBytes -= encodedBytesOf(permission)
      else kept.push(permission)
    }
    if (kept.length === 0) this.#byKey.delete(key)
    else this.#byKey.set(key, kept)
    if (kept.length === held.length) return false
    this.#allowedKeys = undefined
    return true
  }

  #append(permission: Permission): void {
    const key = latin1FromBytes(permission.key)
    const held = this.#byKey.get(key)
    if (held === undefined) this.#byKey.set(key, [permission])
    else held.push(permission)
  }
}
