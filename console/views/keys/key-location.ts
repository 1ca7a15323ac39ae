import { fromText } from '../../../src/base/bytes/byte-string.js'
import { revisionAt } from '../../../src/key-restore/revision-times.js'
import { exactnessText, momentText } from '../../data/keys/past-revision.js'
import { lastTimeOfDay } from '../../data/keys/time-of-day.js'
import { readRevisionObservations } from '../../member/overview-reader.js'
import type { ViewOptions } from '../../page/view.js'
import type { KeyLocation, KeySearch } from './key-search.js'

export const SEPARATOR = '/'
/** `by=none` in the URL: a flat list without folders. */
export const NO_SEPARATOR = 'none'

/** A revision derived from a time of day. */
export interface TimedRevision {
  readonly revision: string
  /** Explains to the user how precise the revision is. */
  readonly exactness: string
}

/**
 * Resolves a time of day to a revision; undefined = the input is a revision or empty. Rejects if no
 * revision is known for that time.
 */
export async function revisionOfTime(
  { page, signal }: ViewOptions,
  typed: string,
): Promise<TimedRevision | undefined> {
  if (/^[\d\s,]*$/.test(typed)) return undefined
  const nowMs = Date.now()
  const timeMs = lastTimeOfDay(typed, nowMs)
  if (timeMs === undefined) throw new Error('Enter a revision number, or a time such as 14:05.')
  const members = await readRevisionObservations(page.calls, signal)
  const found = revisionAt(timeMs, members)
  if (found !== undefined) {
    const exactness = exactnessText(found, { timeMs, nowMs })
    return { revision: String(found.before.revision), exactness }
  }
  const firstMs = Math.min(...members.map(([first]) => first?.latestMs ?? nowMs))
  const known =
    firstMs < nowMs ? ` The earliest known time is ${momentText(firstMs + 1000, nowMs)}.` : ''
  throw new Error(
    `No revision is known for ${momentText(timeMs, nowMs)}: members record revision times only while they run.${known}`,
  )
}

/** The URL parameters of a location, and of a search in it. */
export function parametersOf({ prefix, separator, rev }: KeyLocation, search?: KeySearch) {
  return {
    prefix,
    by: separator === SEPARATOR ? undefined : separator || NO_SEPARATOR,
    rev: rev.replace(/[\s,]/g, '') || undefined,
    find: search && fromText(search.text),
    in: search?.searched === 'names' ? undefined : search?.searched,
    sort: search?.order === 'name' ? undefined : search?.order,
  }
}
