import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { SegmentDirectory } from '../../../src/platform/fs/segment-directory.js'
import { repairFiles } from '../../../src/server/recovery/file-repairs.js'
import { inspectLevelDb } from '../../../src/server/recovery/inspect-leveldb.js'

/** Inspects and repairs a LevelDB directory that has no WAL. Throws BackendCorrupt. */
export function repairLevelDb(directory: string): void {
  const segmentFiles = new SegmentDirectory(directory)
  repairFiles(nodeDisk, inspectLevelDb({ disk: nodeDisk, directory, segmentFiles }).repairs)
}
