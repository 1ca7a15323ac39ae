/** Describes the keys that a restore leaves out. */

import { countOf } from '../../../src/base/format/count-text.js'
import { keyListText } from '../../../src/base/format/key-name.js'
import type { Outcome, OutcomeCount, RestoreReport } from '../../../src/key-restore/report.js'

/** Each reason for one key, and for several. */
const REASONS: readonly (readonly [Outcome, string, string])[] = [
  ['leaseExpired', 'its lease has expired', 'their leases have expired'],
  ['lock', 'it belongs to a lock or an election', 'they belong to locks or elections'],
  ['leased', 'it currently has a lease', 'they currently have leases'],
  ['conflict', 'another client has changed it', 'another client has changed them'],
  ['denied', 'you may not write it or its lease', 'you may not write them or their leases'],
  ['tooLarge', 'it exceeds the request size limit', 'they exceed the request size limit'],
]

/** `a, b, c, d, e and 7 more`. */
export const samplesText = ({ count, samples }: OutcomeCount): string => keyListText(samples, count)

/** One sentence per reason: `2 keys skipped, because their leases have expired: a, b.` */
export function skippedTexts({ outcomes }: RestoreReport, verb: string): string[] {
  return REASONS.flatMap(([outcome, one, several]) => {
    const keys = outcomes[outcome]
    if (keys.count === 0) return []
    const reason = keys.count === 1 ? one : several
    return [`${countOf(keys.count, 'key')} ${verb}, because ${reason}: ${samplesText(keys)}.`]
  })
}
