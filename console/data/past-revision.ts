/** From a time of day to a revision, and how exact that is. */
import { countOf, countText, durationText } from './figures.js'

/** A revision that was seen between two times, in ms since 1970 by the browser's clock. */
export interface Sighting {
  readonly earliestMs: number
  readonly latestMs: number
  readonly revision: number
}

/** What is known around a time. */
export interface PastRevision {
  /** The last sighting that was surely not after the time. */
  readonly before: Sighting
  /** The first one that was surely after it; undefined = there is none yet. */
  readonly after: Sighting | undefined
}

/**
 * The highest revision that is known not to be later than a time; undefined = none is.
 * Each source has its sightings in the order of time. A member that lags has seen less than the
 * others, so both ends are from the source that has seen most.
 */
export function revisionAt(
  timeMs: number,
  sources: readonly (readonly Sighting[])[],
): PastRevision | undefined {
  const found = sources.flatMap((sightings) => {
    const before = sightings.findLast(({ latestMs }) => latestMs <= timeMs)
    const after = sightings.find(({ earliestMs }) => earliestMs > timeMs)
    return before === undefined ? [] : [{ before, after }]
  })
  const order = (left: PastRevision, right: PastRevision): number =>
    right.before.revision - left.before.revision ||
    (right.after?.revision ?? 0) - (left.after?.revision ?? 0) ||
    right.before.latestMs - left.before.latestMs
  return found.sort(order)[0]
}

/** `14:05:00`, with the date if that is not today's. */
export function momentText(timeMs: number, nowMs: number): string {
  const time = new Date(timeMs)
  const clock = time.toTimeString().slice(0, 8)
  const isToday = time.toDateString() === new Date(nowMs).toDateString()
  return isToday ? clock : `${clock} on ${time.toDateString().slice(0, 10)}`
}

/** Says which revision stands for a time, and what it may lack. */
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
  if (after === undefined) return `${known} What changed in between is not in it.`
  const more = countOf(after.revision - before.revision, 'more revision')
  return `${known} What changed in between is not in it: ${more} came until ${at(after.latestMs)}.`
}
