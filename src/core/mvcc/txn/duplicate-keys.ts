import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { SlicedWork } from '../../../base/scheduling/sliced-work.js'
import type { RequestOp } from '../../../wire/rpc.js'
import { IntervalMap } from '../interval-map.js'
import { FROM_KEY } from '../range/range-query.js'

/** A slice ends with the branch that reaches this many operations. */
const SLICE_OPERATIONS = 1024

/**
 * Whether a branch, with its nested transactions, puts a key twice or puts a key that it deletes.
 * Only one branch of a nested transaction runs, so its two branches never conflict. As in etcd, the
 * put of a nested transaction does not conflict with the deletion of a later one. Cost: one pass.
 */
export function* changesKeyTwice(branch: readonly RequestOp[]): SlicedWork<boolean> {
  const finder = new ConflictFinder()
  yield* finder.visit(branch, undefined)
  return finder.hasConflict
}

/** The ranges that a branch deletes. */
class DeletedRanges {
  readonly #map = new IntervalMap<number>()
  readonly #ranges: (readonly [string, string])[] = []

  /** Adds the smaller to the larger, so that no range is copied at each level of nesting. */
  static union(a?: DeletedRanges, b?: DeletedRanges): DeletedRanges | undefined {
    if (a === undefined || b === undefined) return a ?? b
    if (a.#ranges.length < b.#ranges.length) return DeletedRanges.union(b, a)
    for (const [key, end] of b.#ranges) a.add(key, end)
    return a
  }

  add(key: string, end: string): void {
    // etcd treats the from-key marker as an ordinary end here, so the range is empty and never
    // conflicts.
    if (end === FROM_KEY) return
    this.#ranges.push([key, end])
    this.#map.add(key, end, this.#ranges.length)
  }

  covers(key: string): boolean {
    return this.#map.matches(key)
  }
}

/** The deletions of a branch and of the branches that enclose it. */
type Deletions = Readonly<{ ranges: DeletedRanges; outer: Deletions }> | undefined

const within = (outer: Deletions, ranges: DeletedRanges | undefined): Deletions =>
  ranges === undefined ? outer : { ranges, outer }

class ConflictFinder {
  hasConflict = false
  /** The number of each key's latest put. An earlier put cannot conflict unless that one does. */
  readonly #latestPuts = new Map<string, number>()
  #putCount = 0
  #sliceOperations = 0
  /** The puts of each success branch whose failure branch is being visited. */
  readonly #excluded: Readonly<{ start: number; end: number }>[] = [];

  /** Returns what the branch deletes, nested transactions included. */
  *visit(branch: readonly RequestOp[], outer: Deletions): SlicedWork<DeletedRanges | undefined> {
    if (this.#sliceOperations >= SLICE_OPERATIONS) {
      this.#sliceOperations = 0
      yield
    }
    this.#sliceOperations += branch.length
    let deleted: DeletedRanges | undefined
    for (const { requestDeleteRange: request } of branch) {
      if (request === undefined) continue
      deleted ??= new DeletedRanges()
      deleted.add(latin1FromBytes(request.key), latin1FromBytes(request.rangeEnd))
    }
    for (const { requestTxn } of branch) {
      if (requestTxn === undefined) continue
      const start = this.#putCount
      const bySuccess = yield* this.visit(requestTxn.success, within(outer, deleted))
      this.#excluded.push({ start, end: this.#putCount })
      const byFailure = yield* this.visit(requestTxn.failure, within(outer, deleted))
      this.#excluded.pop()
      deleted = DeletedRanges.union(deleted, DeletedRanges.union(bySuccess, byFailure))
    }
    const deletions = within(outer, deleted)
    for (const { requestPut } of branch)
      if (requestPut !== undefined) this.#put(latin1FromBytes(requestPut.key), deletions)
    return deleted
  }

  #put(key: string, deletions: Deletions): void {
    const earlier = this.#latestPuts.get(key)
    if (earlier !== undefined && !this.#isExcluded(earlier)) this.hasConflict = true
    this.#latestPuts.set(key, this.#putCount++)
    for (let level = deletions; level !== undefined; level = level.outer)
      if (level.ranges.covers(key)) this.hasConflict = true
  }

  #isExcluded(put: number): boolean {
    return this.#excluded.some(({ start, end }) => put >= start && put < end)
  }
}
