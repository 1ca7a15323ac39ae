/** Prints the report of a restore. */
import { OUTCOMES, type Outcome, type RestoreReport } from '../../../../key-restore/report.js'
import type { Session } from '../../session/session.js'
import { shownKey } from './selection.js'

const SHOWN_SAMPLES_MAX = 3

/** The label of each outcome in a result, and in a preview if that differs. */
const LABELS: Readonly<Record<Outcome, readonly [string, string?]>> = {
  recreated: ['recreated', 'to recreate'],
  reverted: ['reverted', 'to revert'],
  deleted: ['deleted', 'to delete'],
  unchanged: ['unchanged'],
  keptChanged: ['kept, changed since then'],
  keptNewer: ['kept, created since then'],
  leaseExpired: ['skipped, lease expired'],
  lock: ['skipped, lock or election'],
  leased: ['skipped, has a lease'],
  conflict: ['failed, changed during the restore'],
  denied: ['failed, no permission for the key or for other keys of its lease'],
  tooLarge: ["failed, too large for the member's --max-request-bytes, or for a proxy"],
}

export interface RestoreSummary {
  readonly report: RestoreReport
  readonly revision: number
  readonly baseRevision: number
  /** What an undo reverts, such as `revision 7`. */
  readonly undone: string | undefined
  /** The outcomes for which the report has all keys. */
  readonly listed: readonly Outcome[]
  readonly isPreview: boolean
  readonly isComplete: boolean
}

function titleOf({ revision, undone, isPreview, isComplete }: RestoreSummary): string {
  const what = undone === undefined ? `restore from revision ${revision}` : `undo of ${undone}`
  if (isPreview) return `Preview of ${undone === undefined ? 'a' : 'an'} ${what}`
  if (!isComplete) return `Incomplete ${what}`
  return undone === undefined ? `Restored from revision ${revision}` : `Undid ${undone}`
}

export function reportText(session: Session, summary: RestoreSummary): string {
  const { report, listed, isPreview } = summary
  const rows = OUTCOMES.flatMap((outcome) => {
    const { count, samples } = report.outcomes[outcome]
    if (count === 0) return []
    const [done, planned = done] = LABELS[outcome]
    const isListed = listed.includes(outcome)
    const shown = isListed ? samples : samples.slice(0, SHOWN_SAMPLES_MAX)
    const keys = shown.map((key) => shownKey(session, key))
    if (count > keys.length) keys.push('…')
    const names = isListed ? keys.map((key) => `\n      ${key}`).join('') : ` ${keys.join(', ')}`
    return [{ count, text: `${isPreview ? planned : done}:${names}` }]
  })
  if (report.inDoubt > 0)
    rows.push({ count: report.inDoubt, text: 'unknown, may have been written' })
  const width = Math.max(...rows.map(({ count }) => String(count).length))
  return [
    `${titleOf(summary)}:\n`,
    ...rows.map(({ count, text }) => `  ${String(count).padStart(width)} ${text}\n`),
  ].join('')
}

/** Keys are in base64, as in the JSON of other commands. */
export function reportJson(summary: RestoreSummary): string {
  const { report, revision, baseRevision, isPreview, isComplete } = summary
  const base64 = (key: string): string => Buffer.from(key, 'latin1').toString('base64')
  const outcomes = OUTCOMES.map((outcome) => {
    const { count, samples } = report.outcomes[outcome]
    return [outcome, { count, keys: samples.map(base64) }]
  })
  const header = { revision, baseRevision, dryRun: isPreview, complete: isComplete }
  const counts = { ...Object.fromEntries(outcomes), inDoubt: report.inDoubt }
  return `${JSON.stringify({ ...header, ...counts })}\n`
}
