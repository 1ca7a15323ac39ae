/** Runs a self-repair. The process may be killed at any point. */

import { basename } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { mark } from '../../base/fault-injection/buggify.js'
import { idToHex, logIndex } from '../../base/ids.js'
import { exhaustive, InvariantViolation, invariant } from '../../base/invariant.js'
import type { Membership } from '../../core/membership/membership.js'
import { setAside } from '../../join/removed-member-data.js'
import type { BackendPosition } from '../../member/compose/backend-position.js'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { FetchGoal } from '../../member/repair/backend-fetch.js'
import type { FetchOutcome } from '../../member/repair/wal-only-member.js'
import { INSTALLING, LIVE, stagedName } from '../../store/backend/engine-names.js'
import { promisedVoid } from '../../store/backend/promised.js'
import { listSegments } from '../../store/wal/replay.js'
import { asidePath } from '../../store/wal/set-aside.js'
import { localAdvice } from './advice.js'
import { type RecoveryPorts, recordSnapshot } from './apply.js'
import { memberPath } from './data-location.js'
import { repairFiles } from './file-repairs.js'
import type { Findings } from './findings.js'
import { inspectEngine } from './inspect-backend.js'
import { findCatchUp } from './inspect-history.js'
import { type IntactWal, inspectWal } from './inspect-wal.js'
import type { DirectoryLock } from './lock-directory.js'
import { openStartPoint } from './open-start-point.js'
import type { SelfRepair } from './plan-self-repair.js'
import { RecoveryError } from './recovery-error.js'
import { writeRepairs } from './repair-history.js'
import type { Failure, PlanSettings } from './repairs.js'

/** The steps of a self-repair that need the other members. */
export interface ClusterPorts {
  /** Runs a `WalOnlyMember` until it has an outcome, and closes its WAL. */
  readonly fetchBackend: (
    start: StartPoint,
    membership: Membership,
    goal: FetchGoal,
  ) => Promise<FetchOutcome>
  /** Resolves once the cluster can replace this member, or to the reason why it never will. */
  readonly awaitReplaceable: (membership: Membership) => Promise<string | undefined>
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
}

/**
 * Resolves to false if the repair must be tried again. Rejects with a RecoveryError if the other
 * members cannot help.
 */
export async function applySelfRepair(
  context: SelfRepairContext,
  repair: SelfRepair,
): Promise<boolean> {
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

async function rebuild(context: SelfRepairContext, paths: readonly string[]): Promise<true> {
  const { backends, disk, engines, log } = context
  context.lock.releaseBackend()
  countRepair(context, 'rebuild')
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
  return true
}

async function replaceMember(context: SelfRepairContext, membership: Membership): Promise<true> {
  const reason = await context.cluster.awaitReplaceable(membership)
  if (reason !== undefined) throw impossible(context, `--join cannot replace it: ${reason}`)
  context.lock.release()
  setAside(context.disk, context, context.log, 'this member will be replaced')
  countRepair(context, 'replace-member')
  return true
}

/** The corrupt backend stays until the next plan installs the new one. */
async function fetchBackend(context: SelfRepairContext, membership: Membership): Promise<boolean> {
  const { engines, findings, log } = context
  invariant(findings.wal.kind === 'intact', 'a backend is fetched only for an intact WAL')
  await context.waitForSpace?.()
  context.lock.release()
  const goal = goalOf(context, findings.wal, membership)
  const start = openStartPoint(context.walOptions, findings.wal)
  const outcome = await context.cluster.fetchBackend(start, membership, goal)
  if (outcome.kind === 'unsupported')
    throw impossible(context, 'the other members run etcd or a release that sends no backend')
  const { index } = outcome.snapshot.metadata
  const name = stagedName(index)
  const staged = await inspectEngine(context.backends, name)
  const isIntact = staged.kind === 'engine' && !staged.wasCut && staged.position.index === index
  const wal = inspectWal(context)
  const isContinued = isIntact && wal.kind === 'intact' && continues(context, wal, staged.position)
  const fields = { 'remote-peer-id': idToHex(outcome.from), 'snapshot-index': index }
  // A copy that is corrupt on arrival counts too, so that a failing disk ends the attempts.
  if (isContinued || !isIntact) countRepair(context, 'fetch-backend')
  if (!isContinued) {
    log.warn('discarding a fetched backend that is corrupt or too old', fields)
    await promisedVoid((done) => engines.destroy(name, done))
    return false
  }
  if (index >= wal.record.index) await recordSnapshot(context, wal, outcome.snapshot, outcome.term)
  else await installWithoutSnapshot(context, wal, name)
  mark('recovery/backend-fetched')
  log.info('fetched and verified a backend', fields)
  return true
}

async function restoreBackend(context: SelfRepairContext, location: string): Promise<true> {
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
  return true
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
  // These would take precedence over it, or be in its way.
  for (const corrupt of [stagedName(wal.record.index), INSTALLING])
    if (corrupt !== name) await promisedVoid((done) => engines.destroy(corrupt, done))
  await promisedVoid((done) => engines.rename(name, INSTALLING, done))
}

function goalOf(context: SelfRepairContext, wal: IntactWal, membership: Membership): FetchGoal {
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
    adviceWithoutSpace: `free disk space, or delete the corrupt ${memberPath(context, LIVE)}`,
  }
}
