import { invariant } from '../../../base/invariant.js'
import type { RevisionMark } from '../../../wire/overviewpb.js'

const SECOND_MS = 1000
const MINUTE_MS = 60_000
/** One day, plus the partial minutes at both ends. */
const MINUTES_MAX = 24 * 60 + 2
/** 15 minutes, with a sample every 10 s. */
const RECENT_MAX = 90
/** Rounding and network delay can make a mark this close to a minute's end appear after it. */
const MINUTE_MARGIN_MS = 2000
/** If the wall clock gains more than this on the monotonic clock, the machine may have slept. */
const CLOCK_GAIN_MS_MAX = 5000
const GAP_SECONDS_MAX = 0xffff
const GROWTH_MAX = 0xffff_ffff

/** A member's two clocks and its current revision. */
export interface RevisionSample {
  readonly monotonicMs: number
  readonly wallMs: number
  readonly revision: number
}

interface Mark {
  /** Monotonic seconds, rounded up: a revision never seems older than it is. */
  readonly second: number
  readonly revision: number
}

/** A ring of the latest marks, delta-encoded in six bytes each. */
class MarkRing {
  readonly #gapsSeconds: Uint16Array
  readonly #growths: Uint32Array
  #at = 0
  #count = 0
  #newest: Mark = { second: 0, revision: 0 }

  constructor(marksMax: number) {
    this.#gapsSeconds = new Uint16Array(marksMax)
    this.#growths = new Uint32Array(marksMax)
  }

  /** Overwrites the oldest mark. Clears the ring if the delta to the previous mark does not fit. */
  add(mark: Mark): void {
    const gapSeconds = mark.second - this.#newest.second
    const growth = mark.revision - this.#newest.revision
    if (gapSeconds > GAP_SECONDS_MAX || growth < 0 || growth > GROWTH_MAX) this.#count = 0
    this.#at = (this.#at + 1) % this.#growths.length
    this.#gapsSeconds[this.#at] = gapSeconds
    this.#growths[this.#at] = growth
    this.#count = Math.min(this.#count + 1, this.#growths.length)
    this.#newest = mark
  }

  clear(): void {
    this.#count = 0
  }

  /** The oldest first. */
  marks(): Mark[] {
    const marks: Mark[] = []
    const { length } = this.#growths
    let { second, revision } = this.#newest
    for (let back = 0; back < this.#count; back++) {
      marks.push({ second, revision })
      const at = (this.#at - back + length) % length
      second -= this.#gapsSeconds[at] ?? 0
      revision -= this.#growths[at] ?? 0
    }
    return marks.reverse()
  }
}

/**
 * A member's revisions over the last day, in 9 KB. It keeps every sample of the last 15 minutes,
 * and before that the last sample of each minute, because users ask for whole minutes. Ages use the
 * monotonic clock, so a wrong or adjusted wall clock does not affect them.
 */
export class RevisionHistory {
  readonly #recent = new MarkRing(RECENT_MAX)
  readonly #minutes = new MarkRing(MINUTES_MAX)
  #last: RevisionSample | undefined

  add(sample: RevisionSample): void {
    const last = this.#last
    this.#last = sample
    if (last !== undefined) {
      invariant(sample.monotonicMs >= last.monotonicMs, 'time never decreases')
      if (isDiscontinuity(last, sample)) {
        this.#recent.clear()
        this.#minutes.clear()
      } else if (minuteOf(sample) !== minuteOf(last)) this.#minutes.add(markOf(last))
    }
    this.#recent.add(markOf(sample))
  }

  /** The oldest first. An age is up to a second too small, and never too large. */
  marks(now: RevisionSample): RevisionMark[] {
    if (this.#last === undefined || isDiscontinuity(this.#last, now)) return []
    const recent = this.#recent.marks()
    const firstSecond = recent[0]?.second ?? 0
    const older = this.#minutes.marks().filter(({ second }) => second < firstSecond)
    return [...older, ...recent].map(({ second, revision }) => ({
      ageMs: Math.max(0, Math.floor(now.monotonicMs - second * SECOND_MS)),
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
  const { second } = markOf(now())
  linearize((failure) => {
    if (failure !== undefined) return
    const sample = now()
    if (markOf(sample).second === second) done(sample)
    else if (!isRepeated) sampleRevision(linearize, now, done, true)
  })
}

const minuteOf = ({ wallMs }: RevisionSample): number =>
  Math.floor((wallMs + MINUTE_MARGIN_MS) / MINUTE_MS)

const markOf = ({ monotonicMs, revision }: RevisionSample): Mark => ({
  second: Math.ceil(monotonicMs / SECOND_MS),
  revision,
})

/** Whether older marks are now invalid. The monotonic clock stops while the machine sleeps. */
function isDiscontinuity(before: RevisionSample, after: RevisionSample): boolean {
  const gainMs = after.wallMs - before.wallMs - (after.monotonicMs - before.monotonicMs)
  return gainMs > CLOCK_GAIN_MS_MAX || after.revision < before.revision
}
