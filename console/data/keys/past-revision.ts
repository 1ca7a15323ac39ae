/** Reports how precisely a time of day maps to a revision. */

import { countOf, countText } from '../../../src/base/format/count-text.js'
import type { PastRevision } from '../../../src/key-restore/revision-times.js'
import { durationText } from '../format-numbers.js'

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
