import { dirname, join } from 'node:path'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { Disk } from '../../ports/disk.js'
import { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import { SpareSnapshot } from '../../store/snapshot/spare-snapshot.js'
import { waitingDisk } from '../../store/space/waiting-disk.js'
import { touchDataDirectory } from '../datadir/data-directory.js'
import { ensureStoreFormat } from '../datadir/format-version.js'
import { incompleteRestoreProblem } from '../datadir/incomplete-restore.js'
import { checkForMisplacedData } from '../datadir/misplaced-data.js'
import { snapshotFileObserver } from '../metrics/member-metrics.js'
import type { StartupContext } from './phases.js'

interface DirectoryOptions
  extends Pick<StartupContext, 'config' | 'space' | 'log' | 'metrics' | 'clock'> {
  /** The disk for snapshot files. */
  readonly disk: Disk
}

/** Checks the data directory, and returns its snapshot files. Changes nothing in `member/`. */
export function prepareDirectories({
  config,
  disk,
  space,
  log,
  metrics,
  clock,
}: DirectoryOptions): SnapshotFiles {
  const { dataDir } = config
  const directory = join(dataDir, 'member', 'snap')
  const problem = incompleteRestoreProblem(nodeDisk, dataDir)
  if (problem !== undefined) throw new Error(problem)
  checkForMisplacedData(nodeDisk, config, log)
  touchDataDirectory(dataDir, log)
  // The member can do without the spare, so its write does not wait for free space.
  const spare = new SpareSnapshot(disk, join(dataDir, 'member'))
  return new SnapshotFiles({
    disk: waitingDisk(disk, space),
    directory,
    log,
    spare,
    observer: snapshotFileObserver(metrics, clock),
  })
}

/** Creates what `member/` lacks, and removes unfinished snapshot files. Call it after recovery. */
export function createDirectories({
  config: { dataDir, walDir },
  snapshots,
}: StartupContext): void {
  makeDurableDirectory(nodeDisk, join(dataDir, 'member'))
  // Write the format file first: it tells this directory from an interrupted restore.
  ensureStoreFormat(nodeDisk, join(dataDir, 'member'))
  makeDurableDirectory(nodeDisk, join(dataDir, 'member', 'snap'))
  makeDurableDirectory(nodeDisk, dirname(walDir))
  snapshots.prepare()
}
