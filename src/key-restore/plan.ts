/** Decides what a restore does with each key. The preview and the writes both come from here. */
import {
  type ConditionalWrite,
  type Entry,
  isAsWanted,
  type KeyRange,
  type KeyStore,
  NO_LEASE,
  type Page,
} from './key-store.js'
import { isLockKey } from './lock-key.js'
import type { Pair } from './pairs.js'
import type { Outcome } from './report.js'
import { type RestoreSource, scan } from './scan.js'

/** What to restore. Missing keys are always recreated. */
export interface RestoreRequest {
  readonly range: KeyRange
  /** Narrows the range to the keys whose old or current version it accepts. */
  readonly includes?: (entry: Entry) => boolean
  readonly source: RestoreSource
  /** Whether keys with another value or lease get the old ones. */
  readonly revertsChanged: boolean
  /** Whether keys that the source does not have are deleted. */
  readonly deletesNewer: boolean
  /** Only for an undo: whether another revision has written a key, which is then kept. */
  readonly isTouched?: (pair: Pair) => boolean
}

/** A request with a fixed starting point, so that it leads to the same writes every time. */
export interface RestorePlan extends RestoreRequest {
  readonly store: KeyStore
  /** The revision that the source is compared with. No later write is overwritten or deleted. */
  readonly baseRevision: number
}

/** Fixes the current revision as the starting point. It takes one small read. */
export async function planRestore(
  store: KeyStore,
  request: RestoreRequest,
  signal?: AbortSignal,
): Promise<RestorePlan> {
  const range = { key: request.range.key || '\0', end: request.range.end }
  const { revision } = await store.range({ range, limit: 1 }, signal)
  return { ...request, store, baseRevision: revision }
}

/**
 * The keys at the base revision. A source outside the cluster outlasts a compaction of that
 * revision, so the scan then continues with the current keys.
 */
export async function* basePages(
  { store, range, baseRevision }: RestorePlan,
  signal: AbortSignal | undefined,
): AsyncGenerator<Page, void, void> {
  let { key, end } = range
  for (let revision: number | undefined = baseRevision; ; revision = undefined) {
    try {
      for await (const page of scan(store, { key, end }, { revision, signal })) {
        yield page
        const last = page.entries.at(-1)
        if (last !== undefined) key = `${last.key}\0`
      }
      return
    } catch (error) {
      if (store.kindOf(error) !== 'compacted') throw error
    }
  }
}

/** The write that a key needs, or the reason for none; undefined = the key is out of scope. */
export function decide(plan: RestorePlan, pair: Pair): ConditionalWrite | Outcome | undefined {
  const { key, old, current } = pair
  if (plan.includes !== undefined && !isEither(pair, plan.includes)) return undefined
  if (isAsWanted(current, old)) return 'unchanged'
  if (plan.isTouched?.(pair) === true) return 'keptChanged'
  if (current !== undefined) {
    if (old === undefined && !plan.deletesNewer) return 'keptNewer'
    if (old !== undefined && !plan.revertsChanged) return 'keptChanged'
  }
  // Deleting or reverting such a key would be as harmful as recreating it: its owner would continue
  // while the next waiter takes over.
  if (isEither(pair, isLockKey)) return 'lock'
  // Any key with a lease may be a lock or a registration, which its owner relies on.
  if (current !== undefined && current.lease !== NO_LEASE) return 'leased'
  const seenRevision = current?.modRevision ?? 0
  return seenRevision > plan.baseRevision ? 'conflict' : { key, seenRevision, wanted: old }
}

const isEither = ({ old, current }: Pair, test: (entry: Entry) => boolean): boolean =>
  (old !== undefined && test(old)) || (current !== undefined && test(current))

/** The outcome of a write that was applied. */
export function outcomeOf({ seenRevision, wanted }: ConditionalWrite): Outcome {
  if (wanted === undefined) return 'deleted'
  return seenRevision === 0 ? 'recreated' : 'reverted'
}
