/** Describes the keys that a restore leaves out. */

import { countOf } from '../../../src/base/format/count-text.js'
import { keyListText } from '../../../src/base/format/key-name.js'
import type { Outcome, RestoreReport } from '../../../src/key-restore/report.js'
import { OUTCOMES, SAMPLE_KEYS_MAX, Tally } from '../../../src/key-restore/report.js'

/** Each reason for one key, and for several. */
const REASONS: readonly (readonly [Outcome, string, string])[] = [
  ['keptChanged', 'it was written again since then', 'they were written again since then'],
  ['leaseExpired', 'its lease has expired', 'their leases have expired'],
  ['lock', 'it belongs to a lock or an election', 'they belong to locks or elections'],
  ['leased', 'it currently has a lease', 'they currently have leases'],
  ['conflict', 'another client has changed it', 'another client has changed them'],
  ['denied', 'you may not write it or its lease', 'you may not write them or their leases'],
  ['tooLarge', 'it exceeds the request size limit', 'they exceed the request size limit'],
]

/** The outcomes of the restores of several ranges, as one report. */
export function sumOfReports(reports: readonly RestoreReport[]): RestoreReport {
  const sums = OUTCOMES.map((name) => {
    const parts = reports.map(({ outcomes }) => outcomes[name])
    const samples = parts.flatMap((part) => part.samples).slice(0, SAMPLE_KEYS_MAX)
    return [name, { count: parts.reduce((sum, { count }) => sum + count, 0), samples }]
  })
  return { ...new Tally().report(), outcomes: Object.fromEntries(sums) }
}

/** One sentence per reason: `2 keys skipped, because their leases have expired: a, b.` */
export function skippedTexts({ outcomes }: RestoreReport, verb: string): string[] {
  return REASONS.flatMap(([outcome, one, several]) => {
    const keys = outcomes[outcome]
    if (keys.count === 0) return []
    const reason = keys.count === 1 ? one : several
    return [
      `${countOf(keys.count, 'key')} ${verb}, because ${reason}: ${keyListText(keys.samples, keys.count)}.`,
    ]
  })
}
