/** Commits the writes of a restore, and finds the outcome of each key. */
import { BulkWriter } from './bulk-writer.js'
import { type ConditionalWrite, halvesOf, isAsWanted, NO_LEASE } from './key-store.js'
import type { LeaseCache } from './lease-cache.js'
import { outcomeOf, type RestorePlan } from './plan.js'
import type { Tally } from './report.js'

/** How often a transaction is sent although none of its conditions is found to be false. */
const ATTEMPTS_MAX = 8

type Batch = readonly ConditionalWrite[]

/** A writer that continues after the failure of a single key. */
export function restoreWriter(
  { store, revertsChanged, isTouched }: RestorePlan,
  leases: LeaseCache,
  tally: Tally,
  signal: AbortSignal | undefined,
): BulkWriter<ConditionalWrite> {
  const attempts = new WeakMap<ConditionalWrite, number>()

  /** A key that is already as wanted counts as written, by an earlier run of the same plan. */
  async function onConflict(writes: Batch): Promise<Batch> {
    const entries = await store.get(writes.map(({ key }) => key))
    const rest = writes.filter((write, index) => {
      const entry = entries[index]
      if ((entry?.modRevision ?? 0) === write.seenRevision) return true
      const isKept = isTouched !== undefined || (write.seenRevision === 0 && !revertsChanged)
      const otherwise = isKept ? 'keptChanged' : 'conflict'
      tally.add(isAsWanted(entry, write.wanted) ? outcomeOf(write) : otherwise, write.key)
      return false
    })
    const [first] = rest
    if (first === undefined || rest.length < writes.length) return rest
    // Another client created a key and deleted it again.
    const attempt = (attempts.get(first) ?? 0) + 1
    attempts.set(first, attempt)
    if (attempt < ATTEMPTS_MAX) return rest
    for (const { key } of rest) tally.add('conflict', key)
    return []
  }

  /**
   * Halves a transaction until one lease is to blame. A put with a lease needs write permission for
   * all keys of that lease, also outside the range.
   */
  function onRejected(writes: Batch, error: unknown): readonly Batch[] {
    const kind = store.kindOf(error)
    const leased = writes.find(({ wanted }) => (wanted?.lease ?? NO_LEASE) !== NO_LEASE)
    if (leased?.wanted === undefined || (kind !== 'lease-not-found' && kind !== 'denied'))
      throw error
    if (writes.length > 1) return halvesOf(writes)
    if (kind === 'lease-not-found') leases.markExpired(leased.wanted.lease)
    tally.add(kind === 'denied' ? 'denied' : 'leaseExpired', leased.key)
    return []
  }

  return new BulkWriter<ConditionalWrite>(store, {
    signal,
    onConflict,
    onRejected,
    onTooLarge: ({ key }) => tally.add('tooLarge', key),
    onWritten(writes, revision) {
      for (const write of writes) tally.add(outcomeOf(write), write.key)
      tally.addRevision(revision)
    },
  })
}
