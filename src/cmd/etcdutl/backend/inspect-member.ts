/** The recovery steps of a start, for commands that work on the directory of a stopped member. */
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { DataPaths } from '../../../server/recovery/data-location.js'
import type { Findings } from '../../../server/recovery/findings.js'
import { inspectDirectory } from '../../../server/recovery/inspect.js'
import { snapshotNames } from '../../../server/recovery/inspect-wal.js'
import { planRecovery } from '../../../server/recovery/plan.js'
import { RecoveryError } from '../../../server/recovery/recovery-error.js'
import { parseSnapshotName } from '../../../store/snapshot/snapshot-name.js'

/**
 * Rejects with the RecoveryError that a start would fail with. Changes nothing; the caller holds
 * the lock. `mayLackWal` is for commands without `--wal-dir`: they accept an intact backend alone.
 */
export async function assertCanStart(
  { dataDir, walDir }: DataPaths,
  { mayLackWal = false } = {},
): Promise<Findings> {
  const findings = await inspectDirectory({ disk: nodeDisk, dataDir, walDir })
  if (mayLackWal && findings.wal.kind === 'missing' && isBackendComplete(findings)) return findings
  const plan = planRecovery(findings, {
    dataDir,
    walDir,
    enableV2: true,
    forceNewCluster: false,
    bootstraps: false,
  })
  if (plan.kind === 'fail') throw new RecoveryError(plan)
  return findings
}

function isBackendComplete({ backend, dataDir }: Findings): boolean {
  if (backend.kind !== 'engine' || backend.damage !== undefined) return false
  const [newest = ''] = snapshotNames({ disk: nodeDisk, dataDir })
  return backend.position.index >= (parseSnapshotName(newest)?.index ?? 1)
}
