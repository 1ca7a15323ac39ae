/**
 * Restores keys in a running cluster, for `etcdctl restore` and the console. Values are never all
 * in memory: the keys are compared and written page by page.
 */
import { failureText } from '../base/failure-text.js'
import type { ConditionalWrite } from './key-store.js'
import { LeaseCache } from './lease-cache.js'
import { pairsOf } from './pairs.js'
import { basePages, decide, outcomeOf, type RestorePlan } from './plan.js'
import { type Outcome, type RestoreReport, Tally } from './report.js'
import { restoreWriter } from './restore-writer.js'

export interface RestoreOptions {
  /** Stops the restore after the transactions in flight. */
  readonly signal?: AbortSignal
  /** The outcomes for which the report has all keys instead of samples. */
  readonly listed?: readonly Outcome[]
  /** Called after each page of keys. */
  readonly onProgress?: (report: RestoreReport) => void
}

/** A restore failed or was cancelled. `cause` is the store's error, or the signal's reason. */
export class RestoreInterrupted extends Error {
  override readonly name = 'RestoreInterrupted'
  /** What was done until then. */
  readonly report: RestoreReport

  constructor(report: RestoreReport, cause: unknown) {
    super(failureText(cause), { cause })
    this.report = report
  }
}

/** Reports what `runRestore` would do, and writes nothing. Rejects with the store's errors. */
export async function previewRestore(
  plan: RestorePlan,
  options: RestoreOptions = {},
): Promise<RestoreReport> {
  const tally = new Tally(options.listed)
  for await (const writes of plannedWrites(plan, new LeaseCache(plan.store), tally, options))
    for (const write of writes) tally.add(outcomeOf(write), write.key)
  return tally.report()
}

/**
 * Writes the keys. Rejects with `RestoreInterrupted`. Running the same plan again finishes the job,
 * and its report includes the keys that the earlier runs wrote.
 */
export async function runRestore(
  plan: RestorePlan,
  options: RestoreOptions = {},
): Promise<RestoreReport> {
  const tally = new Tally(options.listed)
  const leases = new LeaseCache(plan.store)
  const writer = restoreWriter(plan, leases, tally, options.signal)
  try {
    await writer.write(plannedWrites(plan, leases, tally, options))
  } catch (error) {
    throw new RestoreInterrupted(tally.report(writer.inDoubt.length), error)
  }
  return tally.report()
}

/** Yields the writes in chunks, and counts the keys that need none. */
async function* plannedWrites(
  plan: RestorePlan,
  leases: LeaseCache,
  tally: Tally,
  { signal, onProgress }: RestoreOptions,
): AsyncGenerator<readonly ConditionalWrite[], void, void> {
  const chunks = pairsOf(plan.source(plan.range, signal), basePages(plan, signal))
  for await (const { pairs, examined, total } of chunks) {
    signal?.throwIfAborted()
    const writes: ConditionalWrite[] = []
    for (const pair of pairs) {
      const decision = decide(plan, pair)
      if (typeof decision === 'string') tally.add(decision, pair.key)
      else if (decision !== undefined) writes.push(decision)
    }
    await leases.lookUp(writes, signal)
    yield leases.withoutExpired(writes, tally)
    tally.setProgress(examined, total)
    onProgress?.(tally.progress())
  }
}
