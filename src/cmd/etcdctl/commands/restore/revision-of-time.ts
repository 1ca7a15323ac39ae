/** Finds the revision that a range had at a time, in the cluster's own history. */
import { CommandFailure } from '../../../../cli/command-failure.js'
import type { KeyRange } from '../../../../key-restore/key-store.js'
import { revisionAt } from '../../../../key-restore/revision-times.js'
import type { Session } from '../../session/session.js'
import { DeletionFinder } from './deletion-finder.js'
import { noTimes, readObservations } from './observations.js'
import { currentRevision, revisionChanges } from './revision-changes.js'
import { timeText } from './time-argument.js'

const NAMED_CANDIDATES_MAX = 8

/**
 * Members only sample their revision, so a time lies between two known revisions. Throws unless the
 * range is the same at both: the earlier one may lack good writes, and the later one may have the
 * bad write.
 */
export async function revisionOfTime(
  session: Session,
  range: KeyRange,
  timeMs: number,
): Promise<number> {
  const current = await currentRevision(session, range)
  const observations = await readObservations(session)
  if (observations === undefined) throw noTimes('time')
  const time = timeText(timeMs)
  const found = revisionAt(timeMs, observations)
  if (found === undefined) {
    throw new CommandFailure(
      `no revision is known for ${time}: members keep times for one day, and only while they ` +
        'run. Find the revision with "etcdctl history" and use --rev, or read backups with --from',
    )
  }
  const { revision } = found.before
  const onCompacted = (): never => {
    throw new CommandFailure(`the history of ${time} has been compacted: read backups with --from`)
  }
  const span = { first: revision + 1, last: found.after?.revision ?? current }
  const candidates = [revision]
  let [count, newest] = [1, revision]
  const finder = new DeletionFinder()
  for await (const changes of revisionChanges(session, { range, ...span, onCompacted })) {
    for (const change of changes) {
      finder.add(change)
      newest = change.revision
      if (++count <= NAMED_CANDIDATES_MAX) candidates.push(newest)
    }
  }
  if (count === 1) return revision
  const named =
    count <= NAMED_CANDIDATES_MAX
      ? `revision ${candidates.slice(0, -1).join(', ')} or ${newest}`
      : `one of ${count} revisions from ${revision} to ${newest}`
  const problem =
    `${time} is ambiguous: these keys changed around that time, so their state is that of ` +
    `${named}. Choose one with --rev; "etcdctl history" with --rev ${span.first} lists the changes.`
  throw new CommandFailure([problem, ...finder.findings()].join('\n'))
}

/** The error for a local time that occurred twice, because daylight saving time ended. */
export async function repeatedTime(
  session: Session,
  instants: readonly number[],
): Promise<CommandFailure> {
  const observations = (await readObservations(session)) ?? []
  const candidates = instants.map((timeMs) => {
    const revision = revisionAt(timeMs, observations)?.before.revision
    return `${timeText(timeMs)}${revision === undefined ? '' : ` (about revision ${revision})`}`
  })
  return new CommandFailure(
    `--time is ambiguous, because the clock was set back: use ${candidates.join(' or ')}`,
  )
}
