import { type Entry, NO_LEASE } from './key-store.js'

/**
 * Whether a key is a position in the queue of a lock or an election. Such a key is `NAME/ID` and is
 * attached to the lease with that ID. etcd's services and its Go client write the ID in
 * hexadecimal, and the elections of the `etcd3` package for Node.js write it in decimal.
 */
export function isLockKey({ key, lease }: Pick<Entry, 'key' | 'lease'>): boolean {
  if (lease === NO_LEASE) return false
  const id = /\/0*([^/]+)$/.exec(key.slice(-ID_LENGTH_MAX - 1))?.[1]
  return id === lease.toString(16) || id === lease.toString()
}

/** A 64-bit integer in decimal, with its sign. */
const ID_LENGTH_MAX = 20
