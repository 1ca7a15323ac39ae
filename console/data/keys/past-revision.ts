/** Maps a time of day to a revision, and reports how precise the mapping is. */
import { countOf, countText, durationText } from '../format-numbers.js'

/** A revision observed between two times, in Unix milliseconds by the browser's clock. */
export interface RevisionObservation {
  readonly earliestMs: number
  readonly latestMs: number
  readonly revision: number
}

/** The observations on either side of a time. */
interface PastRevision {
  /** The last observation that was certainly not after the time. */
  readonly before: RevisionObservation
  /** The first observation that was certainly after the time; undefined = none yet. */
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

/** `14:05:00`, with the date if it is not today. */
export function momentText(timeMs: number, nowMs: number): string {
  const time = new Date(timeMs)
  const clock = time.toTimeString().slice(0, 8)
  const isToday = time.toDateString() === new Date(nowMs).toDateString()
  return isToday ? clock : `${clock} on ${time.toDateString().slice(0, 10)}`
}

/** Explains which revision was chosen for a time, and which changes it may miss. */
export function exactnessText(
  { before, after }: PastRevision,
  { timeMs, nowMs }: Readonly<{ timeMs: number; nowMs: number }>,
): string {
  const at = (ms: number): string => momentText(ms, nowMs)
  const name = `Revision ${countText(before.revision)}`
  if (after?.revision === before.revision) {
    return `${name} is the state at ${at(timeMs)}: no key changed around that time.`
  }
  const early = durationText(Math.ceil((timeMs - before.earliestMs) / 1000))
  const known = `${name} is the state from at most ${early} before ${at(timeMs)}.`
  if (after === undefined) return `${known} It omits any changes in between.`
  const more = countOf(after.revision - before.revision, 'more revision')
  return `${known} It omits the changes in between: the cluster had ${more} by ${at(after.latestMs)}.`
}
