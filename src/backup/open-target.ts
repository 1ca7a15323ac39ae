import type { BackupTarget } from './backup-target.js'
import { DirectoryTarget } from './directory-target.js'
import type { DataDisk } from './disk-reserve.js'

/** Whether the location is in an object store rather than a directory. */
export const isObjectStore = (location: string): boolean => location.startsWith('s3://')

/**
 * Opens the location of `--backup-dir`. `member` is the member that writes to it, and `dataDisk`
 * the disk of that member's data. Without a member the target is read-only. Throws if the location
 * is invalid.
 */
export async function openTarget(
  location: string,
  member?: string,
  dataDisk?: DataDisk,
): Promise<BackupTarget> {
  if (!isObjectStore(location)) return new DirectoryTarget(location, member, dataDisk)
  const { openS3Target } = await import('./s3/s3-target.js')
  return openS3Target(location, member)
}
