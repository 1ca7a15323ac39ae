import { dirname } from 'node:path'
import type { Disk } from '../../ports/disk.js'

/**
 * Creates a directory and its missing parents so that they survive a power loss. A directory whose
 * parent was not synced can vanish with all its contents, even if those were synced. Throws
 * DiskError.
 */
export function makeDurableDirectory(disk: Disk, path: string): void {
  if (disk.stat(path) !== undefined) return
  const parent = dirname(path)
  if (parent !== path) makeDurableDirectory(disk, parent)
  disk.makeDirectory(path)
  disk.syncDirectory(parent)
}
