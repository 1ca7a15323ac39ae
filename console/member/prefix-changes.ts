/** Bulk operations on all keys with a prefix: copy, move, and restore to an earlier revision. */
import { type ByteString, fromBase64 } from '../data/byte-string.js'
import { GuardedChanges } from './guarded-changes.js'
import { type KeyScanOptions, scanKeys } from './key-scan.js'

/** The most keys that the page holds in memory. Larger restores need a snapshot. */
const KEYS_MAX = 50_000

type PrefixScope = Pick<KeyScanOptions, 'calls' | 'signal' | 'prefix'>

export interface CopyOptions extends PrefixScope {
  readonly target: ByteString
  /** Deletes the source keys. The moved keys keep their leases. */
  readonly isMove: boolean
}

/** Copies keys to another prefix and returns their number. No target key may exist yet. */
export async function copyPrefix({ target, isMove, ...scope }: CopyOptions): Promise<number> {
  if (target === scope.prefix) throw new Error('This is where the keys are already.')
  const changes = new GuardedChanges(scope.calls)
  for await (const { keys } of scanKeys(scope)) {
    for (const entry of keys) {
      const key = fromBase64(entry.key)
      const copy = { key: target + key.slice(scope.prefix.length), value: fromBase64(entry.value) }
      if (!isMove) await changes.add({ ...copy, seenRevision: '0' })
      else {
        await changes.add(
          { ...copy, seenRevision: '0', lease: entry.lease },
          { key, seenRevision: entry.mod_revision },
        )
      }
    }
  }
  await changes.flush()
  return isMove ? changes.done / 2 : changes.done
}

/** The keys with a prefix that differ from a past revision, each with its current mod_revision. */
export interface PrefixDiff {
  readonly revision: string
  readonly deleted: ReadonlyMap<ByteString, string>
  readonly changed: ReadonlyMap<ByteString, string>
  readonly created: ReadonlyMap<ByteString, string>
}

export async function diffSince(scope: PrefixScope, revision: string): Promise<PrefixDiff> {
  const [then, now] = [await revisionsOf(scope, revision), await revisionsOf(scope, undefined)]
  const deleted = new Map<ByteString, string>()
  const changed = new Map<ByteString, string>()
  for (const [key, before] of then) {
    const current = now.get(key)
    if (current === undefined) deleted.set(key, '0')
    else if (current !== before) changed.set(key, current)
  }
  const created = new Map([...now].filter(([key]) => !then.has(key)))
  return { revision, deleted, changed, created }
}

async function revisionsOf(
  scope: PrefixScope,
  revision: string | undefined,
): Promise<Map<ByteString, string>> {
  const revisions = new Map<ByteString, string>()
  for await (const { keys } of scanKeys({ ...scope, revision, isKeysOnly: true })) {
    for (const { key, mod_revision } of keys) revisions.set(fromBase64(key), mod_revision)
    if (revisions.size > KEYS_MAX) {
      throw new Error('These are too many keys for the console. Restore them from a snapshot.')
    }
  }
  return revisions
}

/**
 * Restores deleted and changed keys to their old values and, if `isExact`, deletes newer keys.
 * Recreated keys have no lease. Returns the number of changes.
 */
export async function restorePrefix(
  scope: PrefixScope,
  diff: PrefixDiff,
  isExact: boolean,
): Promise<number> {
  const { revision, deleted, changed, created } = diff
  const changes = new GuardedChanges(scope.calls)
  for await (const { keys } of scanKeys({ ...scope, revision })) {
    for (const entry of keys) {
      const key = fromBase64(entry.key)
      const seenRevision = deleted.get(key) ?? changed.get(key)
      if (seenRevision === undefined) continue
      await changes.add({ key, seenRevision, value: fromBase64(entry.value) })
    }
  }
  if (isExact) for (const [key, seenRevision] of created) await changes.add({ key, seenRevision })
  await changes.flush()
  return changes.done
}
