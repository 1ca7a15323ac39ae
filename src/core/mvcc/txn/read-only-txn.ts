import { threshold } from '../../../base/fault-injection/buggify.js'
import { invariant } from '../../../base/invariant.js'
import { ResponseOp, type TxnRequest, type TxnResponse } from '../../../wire/rpc.js'
import type { MvccStore } from '../mvcc-store.js'
import type { CompactionHold } from '../range/compaction-hold.js'
import type { ReadFailure } from '../range/range-query.js'
import { positionAfter } from '../range/read-position.js'
import { STORE_CLOSED } from '../store-closed.js'
import { type DeferredReads, headerAt, type ReadView, ResponseReads } from './response-reads.js'
import type { Comparisons } from './txn-compare.js'
import { checkRangeRevision, isReadOnlyTxn } from './txn-request.js'

/** What the comparisons read in one step, which takes a few milliseconds at most. */
const STEP_KEYS_MAX = 2000
const STEP_BYTES_MAX = 256 * 1024

export type ReadOnlyOutcome =
  | Readonly<{
      kind: 'done'
      response: TxnResponse
      revision: number
      deferred: DeferredReads | undefined
    }>
  | ReadFailure

/**
 * Evaluates a transaction without puts, deletions or nested transactions in bounded steps. The
 * store may change between the steps; the result is that of the revision at which it was created.
 */
export class ReadOnlyTxn {
  readonly #store: MvccStore
  readonly #request: TxnRequest
  readonly #revisions: Readonly<{ currentRevision: number; compactedRevision: number }>
  readonly #comparisons: Comparisons
  /** Taken if the first step is not the last. */
  #hold: CompactionHold | undefined

  /** Call `step` at once. */
  constructor(store: MvccStore, request: TxnRequest) {
    invariant(isReadOnlyTxn(request), 'a transaction that writes goes through the Raft log')
    this.#store = store
    this.#request = request
    const { currentRevision, compactedRevision } = store
    this.#revisions = { currentRevision, compactedRevision }
    this.#comparisons = store.comparisons(request.compare)
  }

  /** Returns undefined if another step is needed. */
  step(): ReadOnlyOutcome | undefined {
    if (this.#store.isClosed) return STORE_CLOSED
    // The first step of a transaction runs without the scheduler, so the first steps of many
    // transactions can fall into one event-loop iteration.
    const mustYield = this.#hold === undefined && this.#store.isReadBudgetSpent
    const succeeded = mustYield
      ? undefined
      : this.#comparisons.evaluate({
          keys: threshold('txn/step-keys', STEP_KEYS_MAX),
          bytes: STEP_BYTES_MAX,
        })
    if (succeeded !== undefined) return this.#runBranch(succeeded)
    this.#hold ??= this.#store.hold(this.#oldestRevision())
    return undefined
  }

  /** Unblocks compaction. Take a hold for the deferred reads first. */
  close(): void {
    this.#hold?.release()
  }

  /** The oldest revision that either branch may read. */
  #oldestRevision(): number {
    const { currentRevision, compactedRevision } = this.#revisions
    let oldest = currentRevision
    for (const { requestRange } of [...this.#request.success, ...this.#request.failure]) {
      const wanted = requestRange?.revision ?? 0
      if (wanted > 0 && wanted >= compactedRevision) oldest = Math.min(oldest, wanted)
    }
    return oldest
  }

  #runBranch(succeeded: boolean): ReadOnlyOutcome {
    const store = this.#store
    const { currentRevision: revision } = this.#revisions
    const view: ReadView = {
      position: positionAfter(revision),
      rangeWithin: (query, allowance) => store.rangeWithin(query, allowance),
    }
    const branch = succeeded ? this.#request.success : this.#request.failure
    const ranges = branch.flatMap(({ requestRange }) => requestRange ?? [])
    let code: ReturnType<typeof checkRangeRevision>
    for (const range of ranges) code ??= checkRangeRevision(range, this.#revisions)
    const readCount = this.#comparisons.evaluatedCount + (code === undefined ? ranges.length : 0)
    store.counts.add({ ranges: readCount, puts: 0, deletes: 0, putBytes: 0 })
    if (code !== undefined) return { kind: 'failed', code }
    // After the first step the store may have changed, and only deferred reads see the old state.
    const reads = new ResponseReads(view, this.#hold === undefined)
    const responses = ranges.map((range) =>
      ResponseOp.create({ responseRange: reads.range(range) }),
    )
    const response = { header: headerAt(revision), succeeded, responses }
    return { kind: 'done', response, revision, deferred: reads.deferred }
  }
}
