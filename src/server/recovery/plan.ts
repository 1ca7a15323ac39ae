/** The second step of recovery: a pure function from the findings to repairs, or to an error. */

import { logIndex, ZERO_INDEX, ZERO_TERM } from '../../base/ids.js'
import { dryRunChanges } from '../../core/membership/dry-run.js'
import { Membership } from '../../core/membership/membership.js'
import { isWalApart } from '../../join/removed-member-data.js'
import type { BackendPosition } from '../../member/compose/backend-position.js'
import { unsupportedVersion } from '../../member/compose/restore-state.js'
import { IMPORTED_DATABASE, LIVE } from '../../store/backend/engine-names.js'
import { wholeSnapshot } from '../../store/snapshot/snapshot-file.js'
import { SPARE_SNAPSHOT } from '../../store/snapshot/spare-snapshot.js'
import { walErrorTexts } from '../../store/wal/wal-error.js'
import { ConfChange } from '../../wire/raftpb.js'
import { DATA_LOSS_MARKER } from '../datadir/data-loss-marker.js'
import { etcdDatabasePath } from '../datadir/etcd-database-file.js'
import { DIVERGENCE_MARKER, ROLLBACK_MARKER } from '../datadir/rollback-marker.js'
import { adviceFor, divergence, moveAway, rescue, UNPACK_AGAIN, votersOf } from './advice.js'
import { memberPath } from './data-location.js'
import { type FileRepair, remove, setAside } from './file-repairs.js'
import { beginsNewCluster, type Findings, isOverlaid, pendingRollback } from './findings.js'
import type { EngineFindings } from './inspect-backend.js'
import { HISTORY_FILE, ownDataPaths } from './inspect-restore.js'
import type { IntactWal } from './inspect-wal.js'
import { membershipIn } from './known-members.js'
import { CORRUPTION_MARKER } from './leveldb-tables.js'
import { lostV2Failure, planLostSnapshot } from './plan-lost-snapshot.js'
import { type Comparison, planMismatch } from './plan-mismatch.js'
import {
  assertPlanRules,
  type Failure,
  fail,
  type Plan,
  type PlanSettings,
  type Repair,
  repair,
  warn,
} from './repairs.js'
import { RESTORE_TERM } from './restore-snapshot.js'

const EMPTY_BACKEND: BackendPosition = {
  index: ZERO_INDEX,
  term: ZERO_TERM,
  membership: { members: [], removed: [], version: undefined },
  confState: undefined,
}

/** A plan has repairs only if the member can start after all of them. */
export function planRecovery(findings: Findings, settings: PlanSettings): Plan {
  const failure =
    formatFailure(findings) ?? staleFailure(findings) ?? staleWalFailure(findings, settings)
  if (failure !== undefined) return failure
  const chosen = choosePlan(findings, settings)
  const plan = markerFailure(findings, settings, chosen) ?? chosen
  if (plan.kind === 'repair') assertPlanRules(plan.repairs, findings, settings)
  if (plan.kind === 'repair' || !isOverlaid(findings)) return plan
  const problem =
    `old and new files are mixed in ${memberPath(findings)}, because an older copy was unpacked ` +
    `over it (if that was done on all members, ${UNPACK_AGAIN})`
  return { ...plan, problem }
}

function choosePlan(findings: Findings, settings: PlanSettings): Plan {
  const { wal, backend } = findings
  if (wal.kind === 'corrupt') return fail('WAL_CORRUPT', wal.problem, adviceFor(findings, settings))
  if (wal.kind === 'missing' || (settings.bootstraps && wal.lastIndex + wal.hardState.term === 0)) {
    return backend.kind === 'missing' && findings.newestSnapshot === undefined
      ? repair(...leftoverRepairs(findings, settings))
      : missingWal(findings, settings)
  }
  if (backend.kind === 'corrupt') return corruptBackend(findings, settings, wal, backend.problem)
  // A backend that was never live has no earlier state: its first batches are only a part of it.
  if (backend.kind === 'engine' && backend.name !== LIVE && backend.damage !== undefined) {
    return corruptBackend(findings, settings, wal, backend.damage)
  }
  let position = backend.kind === 'missing' ? EMPTY_BACKEND : backend.position
  // `etcdctl backup --with-v3` drops and renumbers entries, but keeps the database's index.
  if (backend.kind === 'database' && settings.forceNewCluster) {
    position = { ...position, index: logIndex(Math.min(position.index, wal.lastIndex)) }
  }
  const compared = { findings, settings, wal, position }
  const plan =
    versionFailure(position) ??
    holeFailure(compared) ??
    (wal.isSnapshotLost ? planLostSnapshot(compared) : planMismatch(compared))
  if (plan.kind === 'fail') return plan
  // A restore that has started once had a snapshot file. etcd's restore may have written none.
  const hasLostV2 = wal.snapshotSource === 'wal' && backend.kind === 'engine'
  if (hasLostV2 && settings.enableV2) return lostV2Failure(compared)
  const fromDatabase = databaseSnapshot(compared, plan.repairs)
  const repairs =
    fromDatabase === undefined
      ? [...backendRepairs(compared), ...snapshotRepairs(compared), ...plan.repairs]
      : [...snapshotRepairs(compared), fromDatabase, ...backendRepairs(compared)]
  return (
    voterFailure(compared) ??
    repair(...laterSnapshotRepairs(findings), ...spaceRepairs(findings), ...repairs)
  )
}

/**
 * If the database file is a saved snapshot whose v2 store the WAL cannot reproduce, the repair that
 * replaces `planned`. It precedes the import, after which a start no longer reads that file.
 */
function databaseSnapshot(
  { findings: { backend }, wal, position }: Comparison,
  planned: readonly Repair[],
): Repair | undefined {
  if (backend.kind !== 'database' || backend.hasV2 !== true) return undefined
  const step = { kind: 'snapshot-database', path: backend.path } as const
  const last = planned.at(-1)
  if (last?.kind === 'snapshot-backend') return { ...step, at: last.at }
  // --force-new-cluster has lowered the index to the end of the WAL.
  if (position.index === backend.position.index || position.index === 0) return undefined
  return { ...step, at: { ...position, term: (wal.entries.at(-1) ?? wal.record).term } }
}

/** Fails if `member/format` is corrupt, or names a format of a later version. */
export function formatFailure({ format }: Pick<Findings, 'format'>): Failure | undefined {
  if (format === undefined) return undefined
  const recreate = moveAway([format.path], 'the file is recreated')
  if (!format.isNewer) return fail('FORMAT_CORRUPT', format.problem, recreate)
  const text =
    'start the version that wrote it, or a later one. ' +
    `If none ever ran here, the file is corrupt: ${recreate.text}`
  return fail('VERSION_TOO_NEW', format.problem, { ...recreate, action: 'upgrade', text })
}

/**
 * A member that has forgotten an acknowledgement could elect a leader that lacks the entry. It
 * starts only if it knows for whom it may vote, and needs no self-repair, during which it would
 * vote freely.
 */
function markerFailure(
  findings: Findings,
  settings: PlanSettings,
  plan: Plan,
): Failure | undefined {
  const { names, rollback, rollbackIndex = 0, wal } = findings
  if (wal.kind !== 'intact' || beginsNewCluster(findings, settings)) return undefined
  if (names.includes(DIVERGENCE_MARKER)) {
    const path = memberPath(findings, DIVERGENCE_MARKER)
    const problem = `${path} shows that a leader's Raft log differed from this member's`
    return { kind: 'fail', ...divergence(problem, settings) }
  }
  const { lastIndex } = wal
  const mayStart =
    rollback === undefined
      ? rollbackIndex <= lastIndex
      : plan.kind === 'repair' || pendingRollback(findings, settings) === undefined
  if (mayStart) return undefined
  const marker = memberPath(findings, ROLLBACK_MARKER)
  const problem =
    `wal: the log ends at entry ${lastIndex}, but a leader has reported that this member ` +
    'acknowledged later entries: the directory was rolled back, or WAL files were lost'
  const advice = adviceFor(findings, settings)
  const text = `${advice.text}. Only if you rolled back all members on purpose, delete ${marker}`
  return fail('WAL_BEHIND', problem, { ...advice, text })
}

function corruptBackend(
  findings: Findings,
  settings: PlanSettings,
  { lastIndex }: IntactWal,
  problem: string,
): Failure {
  const { progress } = findings
  const shortWal =
    progress !== undefined && progress.index > lastIndex
      ? `; the WAL is damaged too: it ends at entry ${lastIndex}, but ${progress.path} shows ` +
        `that entry ${progress.index} was applied`
      : ''
  return fail('BACKEND_CORRUPT', problem + shortWal, adviceFor(findings, settings))
}

function versionFailure({ membership }: BackendPosition): Failure | undefined {
  const found = membership.version && unsupportedVersion(membership.version)
  return (
    found &&
    fail('VERSION_TOO_NEW', found.problem, { action: 'upgrade', paths: [], text: found.hint })
  )
}

function staleFailure(findings: Findings): Failure | undefined {
  if (findings.stalePaths === undefined) return undefined
  const problem =
    `${etcdDatabasePath(findings.dataDir)} was restored, but the backend in ` +
    `${memberPath(findings, LIVE)} has the data from before the restore`
  if (findings.stalePaths.length === 0) {
    const text = 'restore the backup again with --wal-dir, into empty data and WAL directories'
    return fail('BACKEND_STALE', problem, { action: 'restore-backup', paths: [], text })
  }
  return fail(
    'BACKEND_STALE',
    problem,
    moveAway(findings.stalePaths, 'the member then serves the restored data'),
  )
}

/** The WAL from before a restore or a rescue would apply its writes a second time. */
function staleWalFailure(findings: Findings, settings: PlanSettings): Failure | undefined {
  const { backend, dataDir, newestSnapshot, wal, walDir } = findings
  if (backend.kind !== 'database' || wal.kind !== 'intact') return undefined
  const isJustRestored =
    backend.path === etcdDatabasePath(dataDir) &&
    newestSnapshot?.term === RESTORE_TERM &&
    newestSnapshot.index === backend.position.index
  // `etcdctl backup` gives the WAL a new member id, for a start with --force-new-cluster.
  const isVoter =
    settings.forceNewCluster || wal.snapshot?.metadata.confState.voters.includes(wal.id)
  const isOwnWal = wal.record.term === RESTORE_TERM && isVoter
  if (!isJustRestored || isOwnWal) return undefined
  const problem = `${dataDir} was restored, but the WAL in ${walDir} is not the restored one`
  const text =
    'use the --wal-dir that etcdutl was given, or none if it had none. Otherwise restore again, ' +
    'into empty data and WAL directories'
  return fail('WAL_STALE', problem, { action: 'restore-backup', paths: [], text })
}

/**
 * The WAL is created before the backend, so a backend alone means that the WAL was removed or that
 * its directory is wrong. A fresh start would forget this member's votes and acknowledgements.
 */
function missingWal(findings: Findings, settings: PlanSettings): Failure {
  const { backend, dataDir, walDir } = findings
  const own = ownDataPaths(findings)
  const database = etcdDatabasePath(dataDir)
  const hasBackend = backend.kind !== 'missing'
  const isEtcds =
    backend.kind === 'database' ? backend.path === database : hasBackend && own.length === 0
  const snapshots = findings.newestSnapshot === undefined ? [] : [memberPath(findings, 'snap')]
  const problem =
    `${walErrorTexts.FILE_NOT_FOUND}: no log in ${walDir}, but there is a ` +
    `${hasBackend ? 'backend' : 'snapshot'} in ` +
    `${memberPath(findings)}: the WAL was removed, or is in another directory (--wal-dir)` +
    (isWalApart(findings) ? ', or its disk is not mounted' : '') +
    (isEtcds ? ', or a restore was interrupted' : '') +
    '. If you emptied snap and wal to start without data, also set aside ' +
    `${[...(isEtcds ? [database] : []), ...own, ...snapshots].join(', ')}; to rejoin a cluster ` +
    'without data, a member also needs --join, or member remove and member add'
  const advice: Failure['advice'] = hasBackend
    ? adviceFor(findings, settings)
    : { action: 'restore-backup', paths: [], text: 'restore a backup' }
  return fail('WAL_MISSING', problem, { ...advice, text: `if the WAL is lost, ${advice.text}` })
}

/**
 * No torn write can lose an entry that was durable. A member applies only such entries, and the
 * only voter of a cluster commits only such entries.
 */
function holeFailure({ findings, settings, wal, position }: Comparison): Failure | undefined {
  if (wal.hole === undefined) return undefined
  const { location, laterCommit } = wal.hole
  const [voter, ...others] = votersOf(wal)
  const durable = Math.max(
    position.index,
    voter === wal.id && others.length === 0 ? laterCommit : 0,
  )
  if (durable <= wal.lastIndex) return undefined
  const problem = `wal: a sector is zeroed (${location}), but entry ${durable} was committed`
  return fail('WAL_CORRUPT', problem, adviceFor(findings, settings))
}

/** Releases up to 0.8.1 could write a Raft log that removes the last voter. */
function voterFailure({ settings, wal, position }: Comparison): Failure | undefined {
  const { clusterId, entries, snapshot } = wal
  const removes = entries.some(
    ({ type, data }) =>
      type === 'EntryConfChange' && ConfChange.decode(data).type === 'ConfChangeRemoveNode',
  )
  if (!removes || wal.isSnapshotLost) return undefined
  const { members, removed } = position.membership
  const { lastVoterRemovedAt: index } = dryRunChanges({
    membership: new Membership({
      clusterId,
      stored: membershipIn(snapshot),
      rowIds: members.map(({ id }) => id),
      removedRowIds: removed,
      learnersMax: Number.POSITIVE_INFINITY,
    }),
    voters: snapshot?.metadata.confState.voters ?? [],
    entries,
    appliedIndex: position.index,
  })
  if (index === undefined) return undefined
  const problem =
    `cannot start from ${settings.dataDir}: WAL entry ${index} removes the last voter of the ` +
    'cluster, probably written by an earlier start with --force-new-cluster'
  return fail('NO_VOTER', problem, rescue(settings))
}

const onFiles = (files: readonly FileRepair[], engine?: string): readonly Repair[] =>
  files.length === 0 ? [] : [{ kind: 'repair-files', files, ...(engine && { engine }) }]

/**
 * Sets aside the snapshot files that are newer than the end of the WAL. Once the received backend
 * that explains such a file is gone, the file would be taken as proof that the WAL has lost
 * entries.
 */
export const laterSnapshotRepairs = ({ laterSnapshots }: Findings): readonly Repair[] =>
  onFiles(laterSnapshots.map(setAside))

/**
 * The repairs that free disk space. They precede every repair that writes data, because such
 * repairs need free space, as LevelDB does.
 */
function spaceRepairs({ expendable }: Findings): readonly Repair[] {
  const { paths = [], backends = [] } = expendable ?? {}
  if (paths.length + backends.length === 0) return []
  return [
    warn('the disk is nearly full; deleting redundant files', { paths: [...paths, ...backends] }),
    ...onFiles(paths.map(remove)),
    ...backends.map((name): Repair => ({ kind: 'discard-backend', name })),
  ]
}

/** Files that describe a backend or a WAL which is gone, and would be applied to the next one. */
function leftoverRepairs(findings: Findings, settings: PlanSettings): readonly Repair[] {
  const { backend, dataDir, names } = findings
  const leftovers = [CORRUPTION_MARKER, DIVERGENCE_MARKER]
  if (pendingRollback(findings, settings) === undefined) leftovers.push(ROLLBACK_MARKER)
  if (findings.wal.kind === 'missing' || beginsNewCluster(findings, settings))
    leftovers.push(DATA_LOSS_MARKER)
  if (backend.kind === 'missing') leftovers.push(SPARE_SNAPSHOT)
  if (backend.kind === 'database' && backend.path === etcdDatabasePath(dataDir))
    leftovers.push(IMPORTED_DATABASE, HISTORY_FILE)
  return onFiles(
    leftovers
      .filter((name) => names.includes(name))
      .map((name) => setAside(memberPath(findings, name))),
  )
}

function backendRepairs({ findings, settings, wal }: Comparison): readonly Repair[] {
  const { backend } = findings
  const repairs = [...leftoverRepairs(findings, settings)]
  // Building a missing backend from the WAL does not count as a self-repair: etcd does the same,
  // and the advice `move-away` relies on it.
  if (backend.kind === 'missing' && wal.entries.some(({ type }) => type === 'EntryNormal'))
    repairs.push(warn('there is no backend; building it from the WAL'))
  if (backend.kind === 'database') {
    const indexMax = settings.forceNewCluster ? wal.lastIndex : undefined
    repairs.push(
      { kind: 'import-database', path: backend.path, indexMax },
      { kind: 'install-backend' },
    )
  } else if (backend.kind === 'engine') {
    repairs.push(...engineRepairs(backend))
    if (backend.name !== LIVE || backend.unmigrated !== undefined)
      repairs.push({ kind: 'install-backend' })
  }
  for (const name of findings.corruptStaged) repairs.push({ kind: 'discard-backend', name })
  return repairs
}

/** The segments come first: once the logs are cut, nothing shows that their rows were in use. */
function engineRepairs({
  name,
  damage,
  position,
  segmentRepairs,
  levelRepairs,
}: EngineFindings): readonly Repair[] {
  const repairs = [...onFiles(segmentRepairs), ...onFiles(levelRepairs, name)]
  if (damage === undefined) return repairs
  const message = 'rolling the backend back to its last complete batch, and replaying the WAL'
  return [warn(message, { error: damage, 'backend-index': position.index }), ...repairs]
}

function snapshotRepairs({ findings, wal }: Comparison): readonly Repair[] {
  const { corruptSnapshots, snapshot, snapshotSource } = wal
  const repairs = corruptSnapshots.flatMap(({ path, error }) => [
    warn('failed to read a snap file', { path, error }),
    ...onFiles(findings.laterSnapshots.includes(path) ? [] : [setAside(path)]),
  ])
  if (snapshot === undefined || snapshotSource === undefined) return repairs
  const message =
    snapshotSource === 'spare'
      ? 'restored a missing or corrupt snap file from its spare copy'
      : 'the snapshot file of the restore was missing or corrupt; rebuilt it from the WAL. Any ' +
        'v2 keys and v2 users that came with the restore are lost'
  return [
    ...repairs,
    { kind: 'write-snapshot-file', snapshot: wholeSnapshot(snapshot) },
    warn(message, { 'snapshot-index': snapshot.metadata.index }),
  ]
}
