/** Startup recovery: inspect, plan, apply. The server and the simulator both start this way. */
import { idToHex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { ServerConfig } from '../../config/server-config.js'
import { MemoryStorage } from '../../core/raft/memory-storage.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { assertMigrationFits } from '../../store/backend/migrate-backend.js'
import { Wal } from '../../store/wal/wal.js'
import type { WalOptions } from '../../store/wal/wal-options.js'
import { applyRepairs, type RecoveryPorts } from './apply.js'
import type { Findings } from './findings.js'
import { inspectDirectory } from './inspect.js'
import type { IntactWal } from './inspect-wal.js'
import { lockDirectory } from './lock-directory.js'
import { planRecovery } from './plan.js'
import { RecoveryError } from './recovery-error.js'
import type { PlanSettings, Repair } from './repairs.js'

/** A caller's own check of a directory that can start. If it throws, nothing is changed. */
export type BeforeApply = (findings: Findings, repairs: readonly Repair[]) => void | Promise<void>

export const planSettingsOf = (config: ServerConfig): PlanSettings => ({
  ...config,
  bootstraps: config.initialClusterState === 'new' && config.join === undefined,
})

/**
 * Repairs a data directory and opens its WAL. Resolves to undefined if the directory has no member
 * yet. Rejects with a RecoveryError, before any change, if the member cannot start.
 */
export async function recover(
  ports: RecoveryPorts,
  settings: PlanSettings,
  beforeApply?: BeforeApply,
): Promise<StartPoint | undefined> {
  const lock = lockDirectory(ports)
  try {
    const findings = await inspectDirectory(ports, ports.backends)
    const plan = planRecovery(findings, settings)
    if (plan.kind === 'fail') throw new RecoveryError(plan)
    const { backend } = findings
    // An unfinished copy takes space until the migration removes it and checks again.
    if (backend.kind === 'engine' && backend.unmigrated && ports.backends.names().length === 1) {
      await assertMigrationFits(backend.unmigrated, ports.engines.freeBytes())
    }
    await beforeApply?.(findings, plan.repairs)
    const wal = await applyRepairs({ ...ports, lock }, plan.repairs, findings.wal)
    if (wal.kind === 'missing') return undefined
    invariant(
      wal.kind === 'intact' && !wal.isSnapshotLost,
      'a plan leaves a WAL that can be opened',
    )
    if (ports.waitForSpace !== undefined) await ports.waitForSpace()
    if (wal.snapshot !== undefined) ports.snapshots.writeSpare(wal.snapshot)
    lock.releaseWal()
    return openStartPoint(ports.walOptions, wal)
  } finally {
    lock.release()
  }
}

/** Opens an inspected WAL for appending, which sets a torn last write aside. */
export function openStartPoint(options: WalOptions, found: IntactWal): StartPoint {
  const { id, clusterId, snapshot, hardState, replay } = found
  const storage = new MemoryStorage()
  if (snapshot !== undefined) storage.applySnapshot({ ...snapshot, data: new Uint8Array(0) })
  storage.append(found.entries)
  storage.setHardState(hardState)
  const { wal } = Wal.open({ ...options, from: found.record, replay })
  options.log?.info('restarting local member', {
    'cluster-id': idToHex(clusterId),
    'local-member-id': idToHex(id),
    'commit-index': hardState.commit,
  })
  const isAlone = snapshot?.metadata.confState.voters.length === 1
  return { id, clusterId, wal, storage, snapshot, remotes: [], isNew: false, isAlone }
}
