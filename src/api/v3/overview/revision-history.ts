import { invariant } from '../../../base/invariant.js'
import { RevisionAges } from '../../../core/mvcc/revision-ages.js'
import type { RevisionMark } from '../../../wire/overviewpb.js'

const SECOND_MS = 1000
const MINUTE_MS = 60_000
/** One day, plus the partial minutes at both ends. */
const MINUTES_RETENTION_MS = (24 * 60 + 2) * MINUTE_MS
const RECENT_RETENTION_MS = 15 * MINUTE_MS
/** Rounding and network delay can make a mark this close to a minute's end appear after it. */
const MINUTE_MARGIN_MS = 2000
/** If the wall clock gains more than this on the monotonic clock, the machine may have slept. */
const CLOCK_GAIN_MS_MAX = 5000

/** A member's two clocks and its current revision. */
export interface RevisionSample {
  readonly monotonicMs: number
  readonly wallMs: number
  readonly revision: number
}

const createRecords = () => ({
  recent: new RevisionAges({ retentionMs: RECENT_RETENTION_MS, intervalMs: SECOND_MS }),
  minutes: new RevisionAges({ retentionMs: MINUTES_RETENTION_MS, intervalMs: SECOND_MS }),
})

/**
 * A member's revisions over the last day. It keeps every sample of the last 15 minutes, and before
 * that the last sample of each minute, because users ask for whole minutes. Ages use the monotonic
 * clock, so a wrong or adjusted wall clock does not affect them.
 */
export class RevisionHistory {
  #records = createRecords()
  #last: RevisionSample | undefined

  add(sample: RevisionSample): void {
    const last = this.#last
    this.#last = sample
    if (last !== undefined) {
      invariant(sample.monotonicMs >= last.monotonicMs, 'time never decreases')
      if (isDiscontinuity(last, sample)) this.#records = createRecords()
      else if (minuteOf(sample) !== minuteOf(last))
        this.#records.minutes.record(markMsOf(last), last.revision)
    }
    this.#records.recent.record(markMsOf(sample), sample.revision)
  }

  /** The oldest first. An age is up to a second too small, and never too large. */
  marks(now: RevisionSample): RevisionMark[] {
    if (this.#last === undefined || isDiscontinuity(this.#last, now)) return []
    const { recent, minutes } = this.#records
    const firstMs = recent.retained[0]?.atMs ?? 0
    const older = minutes.retained.filter(({ atMs }) => atMs < firstMs)
    return [...older, ...recent.retained].map(({ atMs, revision }) => ({
      ageMs: Math.max(0, Math.floor(now.monotonicMs - atMs)),
      revision,
    }))
  }
}

/**
 * Reads the cluster's revision, and calls `done` only if the cluster had it within the second of
 * its mark. A member that has stalled still has a leader, so only a linearizable read proves
 * that. A read that ends in a later second than it began is repeated once.
 */
export function sampleRevision(
  linearize: (done: (failure: unknown) => void) => void,
  now: () => RevisionSample,
  done: (sample: RevisionSample) => void,
  isRepeated = false,
): void {
  const markMs = markMsOf(now())
  linearize((failure) => {
    if (failure !== undefined) return
    const sample = now()
    if (markMsOf(sample) === markMs) done(sample)
    else if (!isRepeated) sampleRevision(linearize, now, done, true)
  })
}

const minuteOf = ({ wallMs }: RevisionSample): number =>
  Math.floor((wallMs + MINUTE_MARGIN_MS) / MINUTE_MS)

/** Rounded up to a second: a revision never seems older than it is. */
const markMsOf = ({ monotonicMs }: RevisionSample): number =>
  Math.ceil(monotonicMs / SECOND_MS) * SECOND_MS

/** Whether older marks are now invalid. The monotonic clock stops while the machine sleeps. */
function isDiscontinuity(before: RevisionSample, after: RevisionSample): boolean {
  const gainMs = after.wallMs - before.wallMs - (after.monotonicMs - before.monotonicMs)
  return gainMs > CLOCK_GAIN_MS_MAX || after.revision < before.revision
}
