/** `etcdctl history`. */
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import {
  revisionAt,
  type TimeBounds,
  timeBoundsOf,
} from '../../../../key-restore/revision-times.js'
import type { Session } from '../../session/session.js'
import { DeletionFinder } from './deletion-finder.js'
import { noTimes, type Observations, readObservations } from './observations.js'
import { currentRevision, type RevisionChange, revisionChanges } from './revision-changes.js'
import { givenRevision, selectedRange, shownKey, wantsJson } from './selection.js'
import { parseTimeArgument, timeText } from './time-argument.js'

/** Members keep one observation per minute. With a larger gap, a time is only an upper bound. */
const APPROXIMATE_MS_MAX = 90_000

export async function runHistory(session: Session): Promise<void> {
  const { flags, console } = session
  const range = selectedRange(session, 'history')
  const given = givenRevision(session)
  if (flags.isGiven('since') && given !== undefined)
    throw badArguments('--rev and --since are mutually exclusive')
  const [sinceMs] = flags.isGiven('since')
    ? parseTimeArgument('since', flags.text('since'), Date.now())
    : []
  const isJson = await wantsJson(session)
  const earliestMs = Date.now()
  const last = await currentRevision(session, range)
  const now = { earliestMs, latestMs: Date.now(), revision: last }
  if (given !== undefined && given > last)
    throw new CommandFailure(`revision ${given} is a future revision: the newest is ${last}`)
  const observations = await readObservations(session)
  const first = given ?? (sinceMs === undefined ? 1 : firstSince(session, sinceMs, observations))
  const boundsOf = timeBoundsOf(observations === undefined ? [] : [...observations, [now]])
  const lineOf = isJson ? jsonLine : textLines(session, last)
  const keysMin = flags.number('min-keys')
  const finder = new DeletionFinder()
  const onCompacted = (oldest: number): void =>
    console.err(`The history before revision ${oldest} has been compacted.\n`)
  let isEmpty = true
  for await (const changes of revisionChanges(session, { range, first, last, onCompacted })) {
    for (const change of changes) finder.add(change)
    isEmpty &&= changes.length === 0
    const listed = changes.filter(({ puts, deletions }) => puts + deletions >= keysMin)
    console.out(listed.map((change) => lineOf(change, boundsOf(change.revision))).join(''))
  }
  if (isJson) return
  const findings = finder.findings()
  if (findings.length > 0) console.out(`\n${findings.join('\n')}\n`)
  if (isEmpty) console.err(`No changes up to revision ${last}.\n`)
}

/** The first revision that may have been written after a time. */
function firstSince(session: Session, sinceMs: number, observations?: Observations): number {
  if (observations === undefined) throw noTimes('since')
  const found = revisionAt(sinceMs, observations)
  if (found !== undefined) return found.before.revision + 1
  session.console.err(
    `The members have no times from before ${timeText(sinceMs)}, so older revisions may be listed.\n`,
  )
  return 1
}

function jsonLine(change: RevisionChange, { earliestMs, latestMs }: TimeBounds): string {
  const { revision, puts, deletions, sampleKey } = change
  const utc = (timeMs?: number) => (timeMs === undefined ? null : new Date(timeMs).toISOString())
  const times = { earliest: utc(earliestMs), latest: utc(latestMs) }
  const key = Buffer.from(sampleKey).toString('base64')
  return `${JSON.stringify({ revision, ...times, puts, deletions, key })}\n`
}

/** Formats the rows of a table whose widths are fixed in advance. The first row gets the header. */
function textLines(session: Session, lastRevision: number) {
  const revisionWidth = Math.max('REVISION'.length, String(lastRevision).length)
  const timeWidth = '<'.length + timeText(Date.now()).length
  const row = (revision: string, time: string, puts: string, deletions: string, key: string) =>
    `${revision.padEnd(revisionWidth)}  ${time.padEnd(timeWidth)}  ${puts.padStart(5)}  ` +
    `${deletions.padStart(9)}  ${key}\n`
  let header = row('REVISION', 'TIME', 'PUTS', 'DELETIONS', 'KEY')
  return ({ revision, puts, deletions, sampleKey }: RevisionChange, bounds: TimeBounds): string => {
    const key = shownKey(session, sampleKey)
    const text = header + row(`${revision}`, boundsText(bounds), `${puts}`, `${deletions}`, key)
    header = ''
    return text
  }
}

function boundsText({ earliestMs, latestMs }: TimeBounds): string {
  if (latestMs === undefined) return '-'
  const isClose = earliestMs !== undefined && latestMs - earliestMs <= APPROXIMATE_MS_MAX
  return `${isClose ? '' : '<'}${timeText(latestMs)}`
}
