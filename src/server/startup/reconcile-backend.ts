/**
 * Repairs a backend and a WAL from different points in time, as `cp -r` of a running member
 * produces. What cannot be repaired safely is left to `assertBackendMatchesWal`.
 */
import { term } from '../../base/ids.js'
import { encodeConfState } from '../../member/apply/conf-state-row.js'
import { snapshotOfBackend } from '../../member/compose/backend-position.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import { readWalAfter } from '../../store/wal/entries-after.js'
import { entriesFrom } from '../bootstrap/force-new-cluster.js'
import type { StartupContext } from './phases.js'
import { isOnlyVoter } from './recovery-hints.js'
import { positionOf, replayOffline, saveStartSnapshot } from './repair-steps.js'

/**
 * Applies the entries between a backend and the newer snapshot that the WAL resumes from, if the
 * WAL still has them. Nothing is lost, so this is safe in any cluster. Returns whether it did; the
 * engine is closed then.
 */
export async function maybeRollBackendForward(
  context: StartupContext,
  { clusterId, hadStore, id, snapshot }: StartPoint,
  engine: KeyValueEngine,
): Promise<boolean> {
  const { config, log } = context
  if (snapshot === undefined || hadStore !== true) return false
  const position = await positionOf(engine)
  // An empty backend, or that of another member, is no earlier state of this one.
  if (position.index === 0 || !position.membership.members.some((one) => one.id === id))
    return false
  const contents = readWalAfter({ disk: nodeDisk, directory: config.walDir }, position)
  if (contents === undefined) return false
  const { confState, index } = snapshot.metadata
  const entries = contents.entries.filter((entry) => entry.index <= index)
  log.warn('the backend is older than the snapshot; applying the missing entries from the WAL', {
    'backend-index': position.index,
    'snapshot-index': index,
  })
  await replayOffline(context, {
    clusterId,
    engine,
    entries,
    snapshot: snapshotOfBackend(position),
    finish: ({ backend }) => {
      if (entries.every(({ type }) => type === 'EntryNormal')) return
      backend.rows.putMeta('confState', encodeConfState(confState))
    },
  })
  return true
}

/**
 * Lets the only member of a cluster resume from a backend that is ahead of its WAL, with a snapshot
 * in the place of the missing entries. Returns whether it did; the engine is closed then.
 *
 * With other members this is unsafe: the missing end of the WAL may hold votes, and entries that
 * were acknowledged to a leader and not applied yet.
 */
export async function maybeAdvanceWal(
  context: StartupContext,
  start: StartPoint,
  engine: KeyValueEngine,
): Promise<boolean> {
  const { clusterId, id, snapshot, storage, wal } = start
  const position = await positionOf(engine)
  const [member, ...others] = position.membership.members
  if (member?.id !== id || others.length > 0 || !isOnlyVoter(start)) return false
  const last = start.forcedAfter ?? storage.lastIndex()
  const entries = entriesFrom(storage, storage.firstIndex()).filter(({ index }) => index <= last)
  const { hardState } = storage.initialState()
  const lastTerm = entries.at(-1)?.term ?? snapshot?.metadata.term ?? 0
  // A later entry with an earlier term belongs to a different history.
  if (position.term !== 0 && position.term < lastTerm) return false
  const { v2 } = await replayOffline(context, { clusterId, engine, entries, snapshot })
  context.log.warn(
    'the WAL ends before the backend, as in a copy of a running member; resuming from the ' +
      'backend. Writes after backend-index, and v2 writes after last-wal-index, are not in this ' +
      'data directory. If it is no copy, WAL files were lost: check the disk',
    { 'last-wal-index': last, 'backend-index': position.index },
  )
  const entryTerm = term(position.term || Math.max(hardState.term, lastTerm))
  // Entries that --force-new-cluster added exist only in memory, and are recreated.
  const committed = { ...hardState, commit: position.index }
  const rebuilt = snapshotOfBackend({ ...position, term: entryTerm }, v2)
  await saveStartSnapshot(context, { wal, hardState: committed }, rebuilt)
  return true
}
