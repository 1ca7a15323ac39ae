/** Startup recovery: inspect, plan, apply. The server and the simulator both start this way. */

import { idToHex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { ServerConfig } from '../../config/server-config.js'
import type { Rollback } from '../../core/raft/rollback.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { assertMigrationFits } from '../../store/backend/migrate-backend.js'
import { readDataLoss } from '../datadir/data-loss-marker.js'
import { ROLLBACK_MARKER } from '../datadir/rollback-marker.js'
import { adviceFor, restartOrRescue } from './advice.js'
import { applyRepairs, type RecoveryPorts } from './apply.js'
import { applySelfRepair, type ClusterPorts, type SelfRepairContext } from './apply-self-repair.js'
import { memberPath } from './data-location.js'
import { type Findings, isOverlaid, type LateDamage, pendingRollback } from './findings.js'
import { type InspectOptions, inspectDirectory } from './inspect.js'
import { type DirectoryLock, lockDirectory } from './lock-directory.js'
import { openStartPoint } from './open-start-point.js'
import { planRecovery } from './plan.js'
import { lostBackendFailure, planSelfRepair } from './plan-self-repair.js'
import { RecoveryError } from './recovery-error.js'
import { fail, type Plan, type PlanSettings, type Repair } from './repairs.js'

/** A caller's own check of a directory that can start. If it throws, nothing is changed. */
export type BeforeApply = (findings: Findings, repairs: readonly Repair[]) => void | Promise<void>

export const planSettingsOf = (config: ServerConfig, nowMs: number): PlanSettings => ({
  ...config,
  bootstraps: config.initialClusterState === 'new' && config.join === undefined,
  selfRepair: config.autoRepair
    ? { joins: config.join !== undefined, backupLocation: config.backups?.location, nowMs }
    : undefined,
})

interface RecoveryOptions {
  readonly beforeApply?: BeforeApply | undefined
  /** Why the member has just stopped, if that was damage. */
  readonly damage?: LateDamage | undefined
  /** Called before each attempt at a self-repair. */
  readonly onSelfRepair?: () => void
}

/**
 * Repairs a data directory and opens its WAL. Resolves to undefined if the directory has no member
 * yet. Rejects with a RecoveryError, before any change, if the member cannot start.
 */
export async function recover(
  ports: RecoveryPorts & { readonly cluster: ClusterPorts },
  settings: PlanSettings,
  { beforeApply, damage: found, onSelfRepair }: RecoveryOptions = {},
): Promise<StartPoint | undefined> {
  // This loop ends: each self-repair is counted, and the plan limits their number. An iteration
  // without a self-repair repeats only if the files have changed.
  for (let damage = found, isRetry = false; ; ) {
    const lock = lockDirectory(ports)
    try {
      const { findings, plan } = await inspectAndPlan(ports, settings, { damage })
      if (plan.kind === 'repair') {
        if (damage !== undefined)
          ports.log.warn('a failed read did not repeat; check the disk', { error: damage.problem })
        const start = await applyAndOpen({ ...ports, lock }, findings, plan, beforeApply)
        const rollback = pendingRollback(findings, settings)
        if (rollback !== undefined) warnOfRollback(ports, rollback)
        return start && { ...start, rollback, dataLoss: readDataLoss(ports) }
      }
      const repair = planSelfRepair(plan, findings, settings)
      if (repair.kind === 'fail') throw new RecoveryError(repair)
      await beforeApply?.(findings, [])
      onSelfRepair?.()
      const isStillNeeded: SelfRepairContext['isStillNeeded'] = async (known) => {
        const now = await inspectAndPlan(ports, settings, { damage, known })
        if (now.plan.kind === 'repair') return false
        return planSelfRepair(now.plan, now.findings, settings).kind === repair.kind
      }
      const context = { ...ports, lock, findings, settings, failure: plan, isRetry, isStillNeeded }
      // Limit the wait for a quorum, because after a restore the other members may be waiting for
      // this member in the same way.
      const mayResume = damage?.part === 'wal' && pendingRollback(findings, settings) !== undefined
      const isWaitLimited = mayResume || isOverlaid(findings)
      const outcome = await applySelfRepair({ ...context, isWaitLimited }, repair)
      if (outcome === 'no-quorum' && !mayResume) throw new RecoveryError(plan)
      isRetry = outcome === 'failed'
      if (outcome === 'repaired' || outcome === 'no-quorum') damage = undefined
    } finally {
      lock.release()
    }
  }
}

function warnOfRollback(ports: RecoveryPorts, { index, leader }: Rollback): void {
  ports.log.warn('this member was rolled back; waiting for a leader that has its lost entries', {
    'acknowledged-index': index,
    'last-leader-id': idToHex(leader),
    advice:
      'start the last leader. If it is lost, stop all members and run "etcdutl rescue". If you ' +
      `rolled it back too, delete ${memberPath(ports, ROLLBACK_MARKER)} and restart this member`,
  })
}

async function inspectAndPlan(
  ports: RecoveryPorts,
  settings: PlanSettings,
  options: InspectOptions,
): Promise<Readonly<{ findings: Findings; plan: Plan }>> {
  const findings = await inspectDirectory(ports, ports.backends, options)
  const { damage } = options
  if (damage?.part === 'wal') {
    const advice = adviceFor(findings, settings, findings.rollback && restartOrRescue(settings))
    return { findings, plan: fail('WAL_BEHIND', damage.problem, advice) }
  }
  const plan = planRecovery(findings, settings)
  return { findings, plan: plan.kind === 'fail' ? plan : (lostBackendFailure(findings) ?? plan) }
}

async function applyAndOpen(
  ports: RecoveryPorts & { readonly lock: DirectoryLock },
  findings: Findings,
  plan: Readonly<{ repairs: readonly Repair[] }>,
  beforeApply: BeforeApply | undefined,
): Promise<StartPoint | undefined> {
  const { backend } = findings
  // Skip the check if an unfinished copy takes space. The migration removes that copy, and then
  // checks the space itself.
  if (backend.kind === 'engine' && backend.unmigrated && ports.backends.names().length === 1) {
    await assertMigrationFits(backend.unmigrated, ports.engines.freeBytes())
  }
  await beforeApply?.(findings, plan.repairs)
  const wal = await applyRepairs(ports, plan.repairs, findings.wal)
  if (wal.kind === 'missing') return undefined
  invariant(wal.kind === 'intact' && !wal.isSnapshotLost, 'a plan leaves a WAL that can be opened')
  if (ports.waitForSpace !== undefined) await ports.waitForSpace()
  const { snapshot } = wal
  if (snapshot !== undefined)
    await new Promise<void>((resolve) => ports.snapshots.writeSpare(snapshot, resolve))
  ports.lock.releaseWal()
  return openStartPoint(ports.walOptions, wal)
}
