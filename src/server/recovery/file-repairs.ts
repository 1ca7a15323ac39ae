/** Changes to single files. Each is durable before the next begins. */
import { dirname } from 'node:path'
import { exhaustive } from '../../base/invariant.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import { asidePath, copyAside } from '../../store/wal/set-aside.js'

export type FileRepair =
  /** Renames a file to `*.broken`. */
  | Readonly<{ kind: 'set-aside'; path: string }>
  /** Copies a file to `*.broken`, then cuts the original to `bytes`. */
  | Readonly<{ kind: 'truncate'; path: string; bytes: number }>
  | Readonly<{ kind: 'rename'; path: string; to: string }>
  /** Deletes a file or directory. Only for data that is known to be redundant. */
  | Readonly<{ kind: 'remove'; path: string }>

export const setAside = (path: string): FileRepair => ({ kind: 'set-aside', path })
export const remove = (path: string): FileRepair => ({ kind: 'remove', path })

/** Runs the repairs in order. Throws DiskError. */
export function repairFiles(disk: Disk, repairs: readonly FileRepair[], log?: Log): void {
  for (const repair of repairs) {
    const { path } = repair
    switch (repair.kind) {
      case 'set-aside': {
        const target = asidePath(disk, path)
        disk.rename(path, target)
        log?.warn('set aside a file', { path, 'kept-in': target })
        break
      }
      case 'truncate': {
        const target = copyAside(disk, path, { start: repair.bytes })
        disk.syncDirectory(dirname(path))
        truncate(disk, path, repair.bytes)
        log?.warn('truncated a file', { path, offset: repair.bytes, 'kept-in': target })
        break
      }
      case 'rename':
        disk.rename(path, repair.to)
        if (dirname(repair.to) !== dirname(path)) disk.syncDirectory(dirname(repair.to))
        break
      case 'remove':
        disk.removeTree(path)
        break
      default:
        exhaustive(repair)
    }
    disk.syncDirectory(dirname(path))
  }
}

function truncate(disk: Disk, path: string, bytes: number): void {
  const file = disk.open(path, { create: false, isDurable: false })
  try {
    file.truncate(bytes)
    file.sync()
  } finally {
    file.close()
  }
}
