import { failpoint } from '../../base/fault-injection/failpoints.js'
import { InvariantViolation } from '../../base/invariant.js'
import { runSteps, type Steps, wait } from '../../base/scheduling/steps.js'
import type { Completion, KeyValueEngine } from '../../ports/key-value-engine.js'
import type { SpaceGate } from '../../ports/space-gate.js'
import { CorruptSegment } from '../segments/corrupt-segment.js'
import { isMostlyGarbage, isWorthSealing, mergedBytes, planMerge } from '../segments/merge-plan.js'
import { mergeSegments } from '../segments/merge-segments.js'
import type { Segment } from '../segments/segment.js'
import { scrubChunks } from '../segments/segment-scrub.js'
import type { SegmentSet } from '../segments/segment-set.js'
import type { BatchWriter } from './batch-writer.js'
import type { ReadGate } from './read-gate.js'
import { UnreadableStore } from './unreadable-store.js'

/** Which segments are rewritten: those that are mostly garbage, or all that have any. */
type ReclaimScope = 'mostly-garbage' | 'any-garbage'

interface SegmentMaintenanceOptions {
  readonly engine: Pick<KeyValueEngine, 'verify'>
  readonly segments: SegmentSet
  readonly writer: BatchWriter
  /** Keeps the files open. Its closing abandons a merge. */
  readonly reads: ReadGate
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  readonly space: SpaceGate | undefined
}

/** Background work on the segments: merging them to reclaim space, and scrubbing them. */
export class SegmentMaintenance {
  readonly #options: SegmentMaintenanceOptions
  /** The requests for the next round of merges, which serves all of them. */
  #waiting: { readonly scope: ReclaimScope; readonly done: Completion }[] = []
  #isMerging = false
  #scrub: Generator<Steps<unknown>> | undefined
  #isScrubReading = false
  readonly #reported = new WeakSet<Segment>()

  constructor(options: SegmentMaintenanceOptions) {
    this.#options = options
  }

  /**
   * Merges segments until none is in `scope`. A failure other than corruption leaves the backend
   * usable. Merges that do not fit on the disk come last, and fail with the code ENOSPC.
   */
  reclaim(scope: ReclaimScope, done: Completion): void {
    this.#waiting.push({ scope, done })
    if (this.#isMerging) return
    this.#isMerging = true
    this.#options.defer(() => this.#runRound())
  }

  /** See `Backend.takeDamage`. */
  takeDamage(): CorruptSegment | undefined {
    const found = this.#options.segments.segments.find(
      (segment) => segment.damage !== undefined && !this.#reported.has(segment),
    )
    if (found !== undefined) this.#reported.add(found)
    return found?.damage
  }

  #runRound(): void {
    const requests = this.#waiting
    this.#waiting = []
    const isThorough = requests.some(({ scope }) => scope === 'any-garbage')
    const end = this.#options.reads.begin()
    runSteps(this.#merge(isThorough), (failure) => {
      if (failure instanceof InvariantViolation) throw failure
      end()
      if (failure instanceof CorruptSegment) this.#options.writer.fail(failure)
      for (const { done } of requests) done(failure)
      if (this.#waiting.length > 0) this.#options.defer(() => this.#runRound())
      else this.#isMerging = false
    })
  }

  *#merge(isThorough: boolean): Steps {
    const { segments: set, space, writer } = this.#options
    const { segmentBytes } = set.files
    this.#checkOpen()
    // The deletions of the last compaction may still be in the write buffer.
    if (writer.isDirty || writer.isWriting) yield* this.#flush(false)
    // The files that a crash has left may take the space that a merge needs.
    if (set.hasUnlistedFiles) yield* this.#flush(true)
    const open = set.segments.at(-1)
    if (open !== undefined && open.index === undefined) {
      const isSealed = isThorough ? open.garbageBytes > 0 : isWorthSealing(open, segmentBytes)
      if (isSealed || open.damage !== undefined) {
        writer.changes.seals = true
        yield* this.#flush(false)
      }
    }
    // Each segment is rewritten once for any garbage, so that the round ends under constant load.
    const unvisited = new Set(isThorough ? set.segments : [])
    const isWasteful = (segment: Segment): boolean =>
      segment.damage !== undefined ||
      isMostlyGarbage(segment) ||
      (segment.garbageBytes > 0 && unvisited.has(segment))
    for (;;) {
      const fitting = planMerge(set.segments, segmentBytes, isWasteful, space?.mergeBudgetBytes())
      const inputs =
        fitting.length > 0 ? fitting : planMerge(set.segments, segmentBytes, isWasteful)
      if (inputs.length === 0) break
      const bytes = mergedBytes(inputs)
      if (bytes > 0) space?.claimForMerge(bytes)
      const merge = yield* mergeSegments(set, inputs, (outputBytes) => {
        this.#checkOpen()
        space?.claimForMerge(Math.max(0, bytes - outputBytes), outputBytes)
      })
      failpoint('segmentAfterMerge')
      // If the backend is closing, the output remains as an unlisted file.
      this.#checkOpen()
      writer.changes.merges.push(merge)
      yield* this.#flush(true)
    }
  }

  *#flush(sync: boolean): Steps {
    yield* wait((done) => this.#options.writer.flush(sync, done, undefined))
    this.#checkOpen()
  }

  #checkOpen(): void {
    const rejection = this.#options.reads.rejection()
    if (rejection !== undefined) throw rejection
  }

  /**
   * Verifies the next chunk of the segment files, or at last the engine's files, unless the
   * previous call is still reading. Returns true at the end of a pass; the next call starts
   * another. A corrupt live row or table fails the backend.
   */
  scrubSome(): boolean {
    const { reads, writer } = this.#options
    if (this.#isScrubReading || reads.isClosed) return false
    this.#scrub ??= this.#scrubPass()
    const chunk = this.#scrub.next()
    if (chunk.done === true) {
      this.#scrub = undefined
      return true
    }
    this.#isScrubReading = true
    const end = reads.begin()
    runSteps(chunk.value, (failure) => {
      end()
      this.#isScrubReading = false
      if (failure !== undefined) writer.fail(failure)
    })
    return false
  }

  /** Drops the pass that is in progress, which refers to all segments. */
  abandonScrub(): void {
    this.#scrub = undefined
  }

  *#scrubPass(): Generator<Steps<unknown>> {
    yield* scrubChunks(this.#options.segments)
    yield this.#verifyEngine()
  }

  *#verifyEngine(): Steps {
    try {
      yield* wait((done) => this.#options.engine.verify(done))
    } catch (failure) {
      // Any other failure, such as a lack of descriptors, says nothing about the data.
      if (failure instanceof UnreadableStore) throw failure
    }
  }
}
