/** Restores all keys with a prefix to an earlier revision. */
import { type ByteString, fromBase64 } from '../data/byte-string.js'
import { countOf, countText } from '../data/format-numbers.js'
import { GuardedChanges } from './guarded-changes.js'
import { type PrefixScope, scanKeys } from './key-scan.js'
import { expiredLeases } from './lease-liveness.js'

/** The most keys that the page holds in memory. Larger restores need a snapshot. */
export const RESTORED_KEYS_MAX = 50_000
const NO_LEASE = '0'

/** The keys with a prefix that differ from a past revision, each with its current mod_revision. */
export interface PrefixDiff {
  readonly revision: string
  readonly deleted: ReadonlyMap<ByteString, string>
  readonly changed: ReadonlyMap<ByteString, string>
  readonly created: ReadonlyMap<ByteString, string>
  /**
   * Deleted or changed keys whose lease has expired. They are not restored: without its lease, the
   * key of a lock or of a registration would stay forever.
   */
  readonly expired: readonly ByteString[]
}

export async function diffSince(scope: PrefixScope, revision: string): Promise<PrefixDiff> {
  const [then, now] = [await versionsOf(scope, revision), await versionsOf(scope, undefined)]
  const differing = [...then].filter(([key, old]) => now.get(key)?.modRevision !== old.modRevision)
  const leases = differing.flatMap(([, { lease }]) => lease ?? [])
  const gone = await expiredLeases(scope.calls, leases, scope.signal)
  const deleted = new Map<ByteString, string>()
  const changed = new Map<ByteString, string>()
  const created = new Map<ByteString, string>()
  const expired: ByteString[] = []
  for (const [key, { lease = NO_LEASE }] of differing) {
    const current = now.get(key)
    if (gone.has(lease)) expired.push(key)
    else if (current === undefined) deleted.set(key, '0')
    else changed.set(key, current.modRevision)
  }
  for (const [key, { modRevision }] of now) if (!then.has(key)) created.set(key, modRevision)
  return { revision, deleted, changed, created, expired }
}

interface Version {
  readonly modRevision: string
  readonly lease: string | undefined
}

async function versionsOf(
  scope: PrefixScope,
  revision: string | undefined,
): Promise<Map<ByteString, Version>> {
  const versions = new Map<ByteString, Version>()
  // Unlike etcd 3.7, this server returns leases in a keys-only range.
  for await (const { keys, remaining } of scanKeys({ ...scope, revision, isKeysOnly: true })) {
    if (remaining > RESTORED_KEYS_MAX) {
      throw new Error(
        `The console restores at most ${countText(RESTORED_KEYS_MAX)} keys at a time. ` +
          'Restore longer prefixes one by one, or import the keys from a snapshot.',
      )
    }
    for (const { key, mod_revision: modRevision, lease } of keys) {
      versions.set(fromBase64(key), { modRevision, lease })
    }
  }
  return versions
}

export interface RestoreOutcome {
  /** The number of keys that were written or deleted. */
  readonly count: number
  /** The keys that were skipped because their lease has expired. */
  readonly skipped: readonly ByteString[]
}

/**
 * Gives deleted and changed keys their old values and leases and, if `isExact`, deletes newer keys.
 * If it stops halfway, the error says how many keys were restored.
 */
export async function restorePrefix(
  scope: PrefixScope,
  diff: PrefixDiff,
  isExact: boolean,
): Promise<RestoreOutcome> {
  const { revision, deleted, changed, created, expired } = diff
  const changes = new GuardedChanges(scope.calls, { skipsExpiredLeases: true })
  try {
    for await (const { keys } of scanKeys({ ...scope, revision })) {
      for (const { key: encoded, value, lease = NO_LEASE } of keys) {
        const key = fromBase64(encoded)
        const seenRevision = deleted.get(key) ?? changed.get(key)
        if (seenRevision === undefined) continue
        await changes.add({ key, seenRevision, value: fromBase64(value), lease })
      }
    }
    if (isExact) for (const [key, seenRevision] of created) await changes.add({ key, seenRevision })
    await changes.flush()
  } catch (error) {
    const total = deleted.size + changed.size + (isExact ? created.size : 0)
    throw changes.failure(error, `of ${countOf(total, 'key')} were restored`)
  }
  return { count: changes.done, skipped: [...expired, ...changes.skipped] }
}
