import { dirname, join } from 'node:path'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { Disk } from '../../ports/disk.js'
import { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import { SpareSnapshot } from '../../store/snapshot/spare-snapshot.js'
import { touchDataDirectory } from '../datadir/data-directory.js'
import { hasBackend } from '../datadir/etcd-database-file.js'
import { ensureStoreFormat } from '../datadir/format-version.js'
import { incompleteRestoreProblem } from '../datadir/incomplete-restore.js'
import { checkForMisplacedData } from '../datadir/misplaced-data.js'
import { platformProblem } from '../datadir/platform-check.js'
import { snapshotFileObserver } from '../metrics/member-metrics.js'
import type { StartupContext } from './phases.js'

interface DirectoryOptions extends Pick<StartupContext, 'config' | 'log' | 'metrics' | 'clock'> {
  /** The disk for snapshot files. */
  readonly disk: Disk
}

/** Checks and creates the member's directories, and returns its snapshot files. */
export function prepareDirectories({
  config,
  disk,
  log,
  metrics,
  clock,
}: DirectoryOptions): SnapshotFiles {
  const { dataDir, walDir } = config
  const directory = join(dataDir, 'member', 'snap')
  const problem = platformProblem(process.platform) ?? incompleteRestoreProblem(nodeDisk, dataDir)
  if (problem !== undefined) throw new Error(problem)
  checkForMisplacedData(nodeDisk, config, log)
  touchDataDirectory(dataDir, log)
  makeDurableDirectory(nodeDisk, join(dataDir, 'member'))
  // Write the format file first: it tells this directory from an interrupted restore.
  ensureStoreFormat(nodeDisk, join(dataDir, 'member'))
  makeDurableDirectory(nodeDisk, directory)
  makeDurableDirectory(nodeDisk, dirname(walDir))
  const spare = new SpareSnapshot(disk, join(dataDir, 'member'))
  // An operator who moves the backend and the snapshots away wants the whole WAL replayed.
  if (!hasBackend({ disk, dataDir })) spare.remove()
  const snapshots = new SnapshotFiles({
    disk,
    directory,
    log,
    spare,
    observer: snapshotFileObserver(metrics, clock),
  })
  snapshots.prepare()
  return snapshots
}
