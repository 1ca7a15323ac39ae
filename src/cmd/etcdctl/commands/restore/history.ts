/** `etcdctl history`. */
import { visibleText } from '../../../../base/format/visible-text.js'
import { badArguments } from '../../../../cli/command-failure.js'
import type { KeyRange } from '../../../../key-restore/key-store.js'
import {
  revisionAt,
  type TimeBounds,
  timeBoundsOf,
} from '../../../../key-restore/revision-times.js'
import { installNativeLatin1 } from '../../../../platform/native-latin1.js'
import type { Session } from '../../session/session.js'
import { DeletionFinder } from './deletion-finder.js'
import { noTimes, type Observations, readObservations } from './observations.js'
import { currentRevision, type RevisionChange, revisionChanges } from './revision-changes.js'
import {
  checkBackupFlags,
  futureRevision,
  givenRevision,
  selectedRange,
  shownKey,
  wantsJson,
} from './selection.js'
import { parseTimeArgument, timeText } from './time-argument.js'

/** Members keep one observation per minute. With a larger gap, a time is only an upper bound. */
const APPROXIMATE_MS_MAX = 90_000
/** Longer names shift the key of their row. */
const USER_WIDTH = 12

type Row = readonly [string, string, string, string, string, string]
const HEADER: Row = ['REVISION', 'TIME', 'USER', 'PUTS', 'DELETIONS', 'KEY']

interface Selection {
  readonly range: KeyRange
  /** The value of `--rev`. */
  readonly given: number | undefined
  readonly sinceMs: number | undefined
}

export async function runHistory(session: Session): Promise<void> {
  const { flags } = session
  const range = selectedRange(session, 'history')
  const given = givenRevision(session)
  if (flags.isGiven('since') && given !== undefined)
    throw badArguments('--rev and --since are mutually exclusive')
  checkBackupFlags(session)
  const [sinceMs] = flags.isGiven('since')
    ? parseTimeArgument('since', flags.text('since'), Date.now())
    : []
  await wantsJson(session)
  installNativeLatin1()
  await (flags.isGiven('from') ? listBackups : listCluster)(session, { range, given, sinceMs })
}

async function listCluster(session: Session, { range, given, sinceMs }: Selection): Promise<void> {
  const earliestMs = Date.now()
  const last = await currentRevision(session, range)
  const now = { earliestMs, latestMs: Date.now(), revision: last }
  if (given !== undefined && given > last) throw futureRevision(given, last)
  const observations = await readObservations(session)
  const first = given ?? (sinceMs === undefined ? 1 : firstSince(session, sinceMs, observations))
  const boundsOf = timeBoundsOf(observations === undefined ? [] : [...observations, [now]])
  const onCompacted = (oldest: number): void =>
    session.console.err(
      `The history before revision ${oldest} has been compacted. For older changes, add --from.\n`,
    )
  const chunks = revisionChanges(session, { range, first, last, onCompacted })
  const isEmpty = await print(session, chunks, ({ revision }) => boundsOf(revision))
  if (isEmpty) session.console.err(`No changes up to revision ${last}.\n`)
}

async function listBackups(session: Session, { range, given, sinceMs }: Selection): Promise<void> {
  const { withBackupHistory } = await import('./backup-history.js')
  const onGap = (first: number, next: number): void =>
    session.console.err(`The backups lack the revisions from ${first} to ${next - 1}.\n`)
  await withBackupHistory(session, { range, first: given ?? 1, sinceMs, onGap }, (history) => {
    async function* chunks(): AsyncGenerator<readonly RevisionChange[], void, void> {
      session.console.err(`The backups end at revision ${yield* history}.\n`)
    }
    return print(session, chunks(), ({ timeMs }) => ({ earliestMs: timeMs, latestMs: timeMs }))
  })
}

/** Prints the revisions and the findings. True = text output, and there was no revision. */
async function print(
  session: Session,
  chunks: AsyncIterable<readonly RevisionChange[]>,
  boundsOf: (change: RevisionChange) => TimeBounds,
): Promise<boolean> {
  const { flags, console } = session
  const isJson = session.format === 'json'
  const lineOf = isJson ? jsonLine : textLines(session)
  const keysMin = flags.number('min-keys')
  const finder = new DeletionFinder()
  let isEmpty = true
  for await (const changes of chunks) {
    for (const change of changes) finder.add(change)
    isEmpty &&= changes.length === 0
    const listed = changes.filter(({ keys }) => keys.length >= keysMin)
    console.out(listed.map((change) => lineOf(change, boundsOf(change))).join(''))
  }
  const findings = isJson ? [] : finder.findings()
  if (findings.length > 0) console.out(`\n${findings.join('\n')}\n`)
  return isEmpty && !isJson
}

/** The first revision that may have been written after a time. */
function firstSince(session: Session, sinceMs: number, observations?: Observations): number {
  if (observations === undefined) throw noTimes('since')
  const found = revisionAt(sinceMs, observations)
  if (found !== undefined) return found.before.revision + 1
  const oldestMs = Math.min(Date.now(), ...observations.flatMap((list) => list[0]?.latestMs ?? []))
  session.console.err(
    `The members have no times from before ${timeText(oldestMs)}, so older revisions may be ` +
      'listed. Backups have the time of every write: add --from.\n',
  )
  return 1
}

function jsonLine(change: RevisionChange, { earliestMs, latestMs }: TimeBounds): string {
  const { revision, puts, deletions, sampleKey, user, isLeaseEnd: leaseEnd } = change
  const utc = (timeMs?: number) => (timeMs === undefined ? null : new Date(timeMs).toISOString())
  const times = { earliest: utc(earliestMs), latest: utc(latestMs) }
  const key = Buffer.from(sampleKey, 'latin1').toString('base64')
  return `${JSON.stringify({ revision, ...times, puts, deletions, key, user, leaseEnd })}\n`
}

/** Formats the rows of a table. The first row gets the header, and fixes the widths. */
function textLines(session: Session) {
  const hasUsers = session.flags.isGiven('from')
  const timeWidth = '<'.length + timeText(Date.now()).length
  let revisionWidth: number | undefined
  return (change: RevisionChange, bounds: TimeBounds): string => {
    const { revision, puts, deletions, sampleKey } = change
    const rows = revisionWidth === undefined ? [HEADER] : []
    revisionWidth ??= Math.max('REVISION'.length, String(revision).length + 1)
    const user = change.isLeaseEnd === true ? '(lease)' : visibleText(change.user || '-')
    const key = shownKey(session, sampleKey)
    rows.push([`${revision}`, boundsText(bounds), user, `${puts}`, `${deletions}`, key])
    const width = revisionWidth
    const lineOf = ([number, time, name, putCount, deletionCount, last]: Row): string =>
      `${number.padEnd(width)}  ${time.padEnd(timeWidth)}  ` +
      `${hasUsers ? `${name.padEnd(USER_WIDTH)}  ` : ''}${putCount.padStart(5)}  ` +
      `${deletionCount.padStart(9)}  ${last}\n`
    return rows.map(lineOf).join('')
  }
}

function boundsText({ earliestMs, latestMs }: TimeBounds): string {
  if (latestMs === undefined) return '-'
  const isClose = earliestMs !== undefined && latestMs - earliestMs <= APPROXIMATE_MS_MAX
  return `${isClose ? '' : '<'}${timeText(latestMs)}`
}
