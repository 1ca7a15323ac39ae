/** Relates revisions to times, from the members' samples of their revision. */

/** A revision observed between two times, in Unix milliseconds by the caller's clock. */
export interface RevisionObservation {
  readonly earliestMs: number
  readonly latestMs: number
  readonly revision: number
}

/** The observations on either side of a time. */
export interface PastRevision {
  /** The last observation that was certainly not after the time. */
  readonly before: RevisionObservation
  /** The first observation that was certainly after the time; undefined = none. */
  readonly after: RevisionObservation | undefined
}

/**
 * The highest revision known not to be later than a time; undefined = there is none. Each source
 * lists its observations in chronological order. A lagging member has seen less than the others, so
 * both bounds come from the most up-to-date source.
 */
export function revisionAt(
  timeMs: number,
  sources: readonly (readonly RevisionObservation[])[],
): PastRevision | undefined {
  const found = sources.flatMap((observations) => {
    const before = observations.findLast(({ latestMs }) => latestMs <= timeMs)
    const after = observations.find(({ earliestMs }) => earliestMs > timeMs)
    return before === undefined ? [] : [{ before, after }]
  })
  const order = (left: PastRevision, right: PastRevision): number =>
    right.before.revision - left.before.revision ||
    (right.after?.revision ?? 0) - (left.after?.revision ?? 0) ||
    right.before.latestMs - left.before.latestMs
  return found.sort(order)[0]
}

/** A mark's reported age may be too small by up to this much. */
const AGE_ROUNDING_MS = 1000

/**
 * Converts a mark of a member, which was requested and received at these times. Members report
 * ages, so their clocks need not agree with the caller's.
 */
export const observationOf = (
  { ageMs, revision }: Readonly<{ ageMs: number; revision: number }>,
  sentMs: number,
  receivedMs: number,
): RevisionObservation => ({
  earliestMs: sentMs - ageMs - AGE_ROUNDING_MS,
  latestMs: receivedMs - ageMs,
  revision,
})

/** When a revision was written, in Unix milliseconds; undefined = that bound is unknown. */
export interface TimeBounds {
  readonly earliestMs: number | undefined
  readonly latestMs: number | undefined
}

/**
 * Returns a function that bounds the time of each revision, which must be called in ascending
 * order.
 */
export function timeBoundsOf(
  sources: readonly (readonly RevisionObservation[])[],
): (revision: number) => TimeBounds {
  const cursors = sources.map((observations) => ({ observations, next: 0 }))
  return (revision) => {
    let latestMs: number | undefined
    let earliestMs: number | undefined
    for (const cursor of cursors) {
      const { observations } = cursor
      while ((observations[cursor.next]?.revision ?? revision) < revision) cursor.next++
      const [before, after] = [observations[cursor.next - 1], observations[cursor.next]]
      if (after !== undefined) latestMs = Math.min(latestMs ?? after.latestMs, after.latestMs)
      // A lagging member saw an older revision too late, so the earliest of these is the safest.
      if (before !== undefined)
        earliestMs = Math.min(earliestMs ?? before.earliestMs, before.earliestMs)
    }
    return { earliestMs, latestMs }
  }
}
