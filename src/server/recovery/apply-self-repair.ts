/** Runs a self-repair. The process may be killed at any point. */

import { basename } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { mark } from '../../base/fault-injection/buggify.js'
import { idToHex, logIndex, type MemberId } from '../../base/ids.js'
import { exhaustive, InvariantViolation, invariant } from '../../base/invariant.js'
import type { Membership } from '../../core/membership/membership.js'
import type { ReplacementWait } from '../../join/await-replaceable.js'
import { isWalApart, setAside } from '../../join/removed-member-data.js'
import type { BackendPosition } from '../../member/compose/backend-position.js'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { FetchGoal } from '../../member/repair/backend-fetch.js'
import { FaultWatch } from '../../member/repair/fault-watch.js'
import { hasUndecodableRows } from '../../member/repair/undecodable-rows.js'
import type { FetchOutcome } from '../../member/repair/wal-only-member.js'
import {
  IMPORTED_DATABASE,
  INSTALLING,
  LIVE,
  stagedName,
} from '../../store/backend/engine-names.js'
import { promisedVoid } from '../../store/backend/promised.js'
import { listSegments } from '../../store/wal/replay.js'
import { asidePath } from '../../store/wal/set-aside.js'
import { readDataLoss } from '../datadir/data-loss-marker.js'
import { localAdvice } from './advice.js'
import { applyRepairs, type RecoveryPorts, recordSnapshot } from './apply.js'
import { memberPath } from './data-location.js'
import { repairFiles } from './file-repairs.js'
import { type Findings, hasOnlyImportedDatabase } from './findings.js'
import { type InspectOptions, inspectDirectory } from './inspect.js'
import { inspectEngine } from './inspect-backend.js'
import { inspectLevelDb } from './inspect-leveldb.js'
import { findCatchUp } from './inspect-rebuild.js'
import { type IntactWal, inspectWal } from './inspect-wal.js'
import type { DirectoryLock } from './lock-directory.js'
import { openStartPoint } from './open-start-point.js'
import { laterSnapshotRepairs, planRecovery } from './plan.js'
import type { SelfRepair } from './plan-self-repair.js'
import { RecoveryError } from './recovery-error.js'
import { writeRepairs } from './repair-history.js'
import type { Failure, PlanSettings } from './repairs.js'

/** How long a member waits for the disk of a missing `--wal-dir` before it replaces itself. */
const WAL_MOUNT_WAIT_MS = 60_000
/** The limit of `isWaitLimited`. A healthy cluster responds to the first attempt. */
const QUORUM_WAIT_MS = 5000

/** The steps of a self-repair that need the other members. */
export interface ClusterPorts {
  /** Runs a `WalOnlyMember` until it has an outcome, and closes its WAL. */
  readonly fetchBackend: (
    start: StartPoint,
    membership: Membership,
    goal: FetchGoal,
  ) => Promise<FetchOutcome>
  /** Resolves once the wait is over, or to the reason why this member can never be replaced. */
  readonly awaitReplaceable: (
    membership: Membership,
    wait: ReplacementWait,
  ) => Promise<string | undefined>
}

export interface SelfRepairContext extends RecoveryPorts {
  readonly cluster: ClusterPorts
  readonly lock: DirectoryLock
  readonly findings: Findings
  readonly settings: PlanSettings
  /** What the repair is for. */
  readonly failure: Failure
  /** Whether the previous attempt fetched a backend that could not be used. */
  readonly isRetry: boolean
  /** Whether a replacement ends with `no-quorum` instead of waiting for the other members. */
  readonly isWaitLimited: boolean
  /** Inspects the directory again, and tells whether it needs the same kind of repair. */
  readonly isStillNeeded: (known?: InspectOptions['known']) => Promise<boolean>
}

/** `cancelled`: the fault has ended or changed, and nothing was set aside. */
type Outcome = 'repaired' | 'failed' | 'cancelled' | 'no-quorum'

/** Rejects with a RecoveryError if the other members cannot help. */
export async function applySelfRepair(
  context: SelfRepairContext,
  repair: SelfRepair,
): Promise<Outcome> {
  // Inspect again, because the first inspection may have met a transient fault.
  const outcome = (await context.isStillNeeded()) ? await run(context, repair) : 'cancelled'
  if (outcome === 'cancelled') {
    const { code, problem } = context.failure
    context.log.warn('the fault has ended or changed; cancelled the repair', {
      code,
      error: problem,
    })
  }
  return outcome
}

function run(context: SelfRepairContext, repair: SelfRepair): Promise<Outcome> {
  const { code, problem } = context.failure
  context.log.warn('repairing this member; check its disk', {
    repair: repair.kind,
    code,
    error: problem,
  })
  switch (repair.kind) {
    case 'fetch-backend':
      return fetchBackend(context, repair.membership)
    case 'restore-backend':
      return restoreBackend(context, repair.location)
    case 'rebuild':
      return rebuild(context, repair.paths)
    case 'replace-member':
      return replaceMember(context, repair.membership)
    default:
      return exhaustive(repair)
  }
}

function countRepair(context: SelfRepairContext, repair: SelfRepair['kind']): void {
  const { code, problem } = context.failure
  const timeMs = Math.floor(context.replay.clock.wallMs())
  writeRepairs(context, [...context.findings.repairs, { timeMs, repair, code, problem }])
}

const impossible = ({ failure }: SelfRepairContext, reason: string): RecoveryError =>
  new RecoveryError({ ...failure, problem: `${failure.problem}; ${reason}` })

/**
 * Rebuilds the backend. The repair is counted at its end, so that an interrupted repair that a
 * later start completes counts only once.
 */
async function rebuild(context: SelfRepairContext, paths: readonly string[]): Promise<Outcome> {
  context.lock.releaseBackend()
  if (paths.length > 0) await setAsideForRebuild(context, paths)
  if (context.findings.names.includes(IMPORTED_DATABASE)) await importAgain(context)
  countRepair(context, 'rebuild')
  return 'repaired'
}

/**
 * Imports the database file again, as part of this repair. If that were left to the next plan, it
 * would count as a second repair.
 */
async function importAgain(context: SelfRepairContext): Promise<void> {
  const findings = await inspectDirectory(context, context.backends)
  const plan = planRecovery(findings, context.settings)
  if (plan.kind === 'repair' && hasOnlyImportedDatabase(findings))
    await applyRepairs(context, plan.repairs, findings.wal)
}

async function setAsideForRebuild(
  context: SelfRepairContext,
  paths: readonly string[],
): Promise<void> {
  const { backends, disk, engines, log } = context
  const aside = asidePath(disk, memberPath(context, 'data'))
  makeDurableDirectory(disk, aside)
  for (const path of paths) {
    const name = basename(path)
    if (backends.names().includes(name))
      await promisedVoid((done) => engines.rename(name, `${basename(aside)}/${name}`, done))
    else repairFiles(disk, [{ kind: 'rename', path, to: `${aside}/${name}` }])
  }
  disk.syncDirectory(aside)
  log.warn('set files aside to rebuild them', { paths, 'kept-in': aside })
}

async function replaceMember(context: SelfRepairContext, membership: Membership): Promise<Outcome> {
  const { cluster, findings, isStillNeeded, log, walDir } = context
  // A new WAL would be written below the mount point, and be hidden once the disk is mounted.
  const delayMs = findings.wal.kind === 'missing' && isWalApart(context) ? WAL_MOUNT_WAIT_MS : 0
  if (delayMs > 0) {
    const fields = { 'wal-dir': walDir, timeout: `${delayMs / 1000}s` }
    log.warn('waiting for the WAL, whose disk may not be mounted yet', fields)
  }
  const { clock } = context.replay
  const watch = new FaultWatch(clock, isStillNeeded)
  const deadlineMs = clock.monotonicMs() + delayMs + QUORUM_WAIT_MS
  let hasExpired = false
  const isNeeded = (): boolean => {
    hasExpired = context.isWaitLimited && clock.monotonicMs() > deadlineMs
    return !hasExpired && watch.persists()
  }
  const reason = await cluster
    .awaitReplaceable(membership, { delayMs, isNeeded })
    .finally(() => watch.close())
  if (!watch.hasPersisted || !(await isStillNeeded())) return 'cancelled'
  if (hasExpired) return 'no-quorum'
  if (reason !== undefined) throw impossible(context, `--join cannot replace it: ${reason}`)
  context.lock.release()
  setAside(context.disk, context, log, 'this member will be replaced')
  countRepair(context, 'replace-member')
  return 'repaired'
}

/** The corrupt backend stays until the next plan installs the new one. */
async function fetchBackend(context: SelfRepairContext, membership: Membership): Promise<Outcome> {
  const { findings } = context
  await applyRepairs(context, laterSnapshotRepairs(findings), findings.wal)
  const corruptCopies = new Map<MemberId, number>()
  for (let { wal } = findings; ; ) {
    const attempt = { ...context, findings: { ...findings, wal } }
    const result = await fetchOnce(attempt, membership, corruptCopies)
    if (typeof result === 'string') return result
    wal = result
  }
}

/**
 * Fetches one backend. If the copy was corrupt and its sender may be the cause, resolves to the
 * current state of the WAL, for another attempt.
 */
async function fetchOnce(
  context: SelfRepairContext,
  membership: Membership,
  corruptCopies: Map<MemberId, number>,
): Promise<Outcome | IntactWal> {
  const { engines, findings, log } = context
  invariant(findings.wal.kind === 'intact', 'a backend is fetched only for an intact WAL')
  await context.waitForSpace?.()
  context.lock.release()
  const known = findings.wal.isSnapshotLost ? undefined : findings
  const watch = new FaultWatch(context.replay.clock, () => context.isStillNeeded(known))
  const goal = {
    ...goalOf(context, findings.wal, membership),
    corruptCopies,
    isNeeded: watch.persists,
  }
  const dataLoss = readDataLoss(context)
  const start = { ...openStartPoint(context.walOptions, findings.wal), dataLoss }
  const outcome = await context.cluster
    .fetchBackend(start, membership, goal)
    .finally(() => watch.close())
  if (outcome.kind === 'cancelled') return 'cancelled'
  if (outcome.kind === 'unsupported')
    throw impossible(context, 'the other members run etcd or a release that sends no backend')
  const { index } = outcome.snapshot.metadata
  const name = stagedName(index)
  const staged = await inspectEngine(context.backends, name)
  const isIntact =
    staged.kind === 'engine' &&
    !staged.wasCut &&
    staged.position.index === index &&
    (await canDecode(context, name))
  const wal = inspectWal(context)
  const isContinued = isIntact && wal.kind === 'intact' && continues(context, wal, staged.position)
  const fields = { 'remote-peer-id': idToHex(outcome.from), 'snapshot-index': index }
  if (!isIntact) corruptCopies.set(outcome.from, (corruptCopies.get(outcome.from) ?? 0) + 1)
  // Corrupt copies from several peers indicate a fault of this member's disk. They count as
  // repairs, so that the limit on repairs ends the attempts.
  if (isContinued || (!isIntact && corruptCopies.size > 1)) countRepair(context, 'fetch-backend')
  if (!isContinued) {
    log.warn('discarding a fetched backend that is corrupt or too old', fields)
    outcome.spooled?.discard()
    await promisedVoid((done) => engines.destroy(name, done))
    return !isIntact && corruptCopies.size === 1 && wal.kind === 'intact' ? wal : 'failed'
  }
  if (index >= wal.record.index) await recordSnapshot(context, wal, outcome.snapshot, outcome.term)
  else await installWithoutSnapshot(context, wal, name)
  outcome.spooled?.discard()
  mark('recovery/backend-fetched')
  log.info('fetched and verified a backend', fields)
  return 'repaired'
}

async function canDecode({ backends }: SelfRepairContext, name: string): Promise<boolean> {
  const files = backends.open(name)
  try {
    return !(await hasUndecodableRows(inspectLevelDb(files).engine))
  } finally {
    await files.close()
  }
}

async function restoreBackend(context: SelfRepairContext, location: string): Promise<Outcome> {
  const { engines, findings, log } = context
  const { wal } = findings
  invariant(wal.kind === 'intact', 'a backend is restored only for an intact WAL')
  context.lock.releaseBackend()
  const { stageFromBackups } = await import('./restore-from-backups.js')
  const name = await stageFromBackups(context, location, wal).catch((error: unknown) => {
    if (error instanceof InvariantViolation) throw error
    throw impossible(context, `restoring it from --backup-dir failed: ${failureText(error)}`)
  })
  const staged = name === undefined ? undefined : await inspectEngine(context.backends, name)
  if (
    name === undefined ||
    staged?.kind !== 'engine' ||
    !continues(context, wal, staged.position)
  ) {
    if (name !== undefined) await promisedVoid((done) => engines.destroy(name, done))
    throw impossible(context, '--backup-dir has no unencrypted backup that the WAL continues')
  }
  countRepair(context, 'restore-backend')
  await installWithoutSnapshot(context, wal, name)
  log.info('restored and verified a backend', { 'backend-index': staged.position.index })
  return 'repaired'
}

/** Whether the WAL has every entry between a backend and the WAL's snapshot. */
const continues = (context: SelfRepairContext, wal: IntactWal, at: BackendPosition): boolean =>
  at.index >= wal.record.index || findCatchUp(context, wal, at) !== undefined

/** Makes the next plan install a backend that belongs to no snapshot of the WAL. */
async function installWithoutSnapshot(
  { engines }: SelfRepairContext,
  wal: IntactWal,
  name: string,
): Promise<void> {
  // Remove the other staged backends, which would take precedence over this one or be in its way.
  for (const corrupt of [stagedName(wal.record.index), INSTALLING])
    if (corrupt !== name) await promisedVoid((done) => engines.destroy(corrupt, done))
  await promisedVoid((done) => engines.rename(name, INSTALLING, done))
}

function goalOf(
  context: SelfRepairContext,
  wal: IntactWal,
  membership: Membership,
): Omit<FetchGoal, 'corruptCopies' | 'isNeeded'> {
  const { disk, findings, settings, walDir } = context
  const index = logIndex(Math.max(1, wal.record.index))
  const oldest = listSegments(disk, walDir)[0]?.index ?? index
  const needsSnapshot = wal.isSnapshotLost || context.isRetry
  return {
    peerIds: membership.memberIds().filter((id) => id !== wal.id),
    index,
    indexMin: needsSnapshot ? index : logIndex(Math.min(index, Math.max(1, oldest))),
    adviceWithoutSource:
      'start another member. If none has intact data, stop all members, then ' +
      localAdvice(findings, settings).text,
    adviceWithoutSpace: `free disk space, or move ${memberPath(context, LIVE)} to another disk`,
  }
}
