import type { LeaseId } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { leaseRowKey, leaseRowValue } from '../../../core/lease/lease-row.js'
import { readStoredMetadata } from '../../../core/mvcc/stored-key-value.js'
import type { Log } from '../../../ports/log.js'
import { rowOf } from '../backend/offline-store.js'
import { type BucketChange, counterOf, type StoredRows, valueAt } from '../backend/stored-rows.js'

/** Changes by bucket name. */
export type Changes = Readonly<Partial<Record<'key' | 'lease' | 'meta', BucketChange>>>

/**
 * TTL for a lease that a restored key needs but that has since expired. Without a lease, the key
 * would never expire.
 */
const REVIVED_TTL_S = 3600

/** The leases attached to keys at a revision. Throws for a future revision. */
async function leasesAt(store: StoredRows, revision: number): Promise<ReadonlySet<LeaseId>> {
  const leaseOf = new Map<string, LeaseId>()
  let latest = 1
  for await (const entry of store.rows('key')) {
    const row = rowOf(entry)
    if (row === undefined) continue
    latest = row.main
    if (row.main > revision) continue
    const { key, lease } = readStoredMetadata(row.value)
    if (row.isTombstone || lease === 0n) leaseOf.delete(key)
    else leaseOf.set(key, lease)
  }
  if (revision > latest) {
    throw new CommandFailure(`revision ${revision} is a future revision: the newest is ${latest}`)
  }
  return new Set(leaseOf.values())
}

/** The oldest revision that compaction has left; 0 if there was no compaction. */
export async function oldestRevisionOf(store: StoredRows): Promise<number> {
  return Math.max(
    counterOf(await valueAt(store, 'meta', 'scheduledCompactRev')),
    counterOf(await valueAt(store, 'meta', 'finishedCompactRev')),
  )
}

/**
 * Changes that roll a backend back to an earlier revision by dropping later rows. Throws if that
 * revision was compacted.
 */
export async function changesBackTo(
  store: StoredRows,
  revision: number,
  log: Log,
): Promise<Changes> {
  const compacted = await oldestRevisionOf(store)
  if (revision < compacted) {
    throw new CommandFailure(
      `revision ${revision} has been compacted: the oldest available is ${compacted}`,
    )
  }
  const wanted = new Set(await leasesAt(store, revision))
  for await (const { key } of store.rows('lease')) {
    wanted.delete(new DataView(key.buffer, key.byteOffset, 8).getBigInt64(0) as LeaseId)
  }
  const puts = [...wanted].map((id) => ({
    key: leaseRowKey(id),
    value: leaseRowValue({ id, ttl: REVIVED_TTL_S, remainingTtl: 0 }),
  }))
  log.info('going back to an earlier revision', { revision, 'revived-leases': puts.length })
  return { key: { keeps: (key) => counterOf(key) <= revision }, lease: { puts } }
}
