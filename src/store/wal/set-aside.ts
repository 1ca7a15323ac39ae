/** Keeps data that a repair takes out of use. Nothing reads or deletes these files later. */
import type { Disk } from '../../ports/disk.js'

const COPY_CHUNK_BYTES = 1024 * 1024

/** `<path>.broken`, or `<path>.<number>.broken` if an earlier repair has used that name. */
export function asidePath(disk: Disk, path: string): string {
  for (let number = 0; ; number++) {
    const target = number === 0 ? `${path}.broken` : `${path}.${number}.broken`
    if (disk.stat(target) === undefined) return target
  }
}

/**
 * Copies a file to its `asidePath`, which it returns. The caller syncs the directory. Throws
 * DiskError, and leaves no partial copy then.
 */
export function copyAside(disk: Disk, path: string): string {
  const unfinished = `${path}.broken.tmp`
  const size = disk.stat(path)?.bytes ?? 0
  const chunk = new Uint8Array(Math.min(size, COPY_CHUNK_BYTES))
  const copy = disk.open(unfinished, { create: true, isDurable: false })
  try {
    for (let offset = 0; offset < size; offset += chunk.length) {
      copy.writeSync(chunk.subarray(0, disk.readInto(path, offset, chunk)), offset)
    }
    copy.sync()
  } catch (error) {
    disk.remove(unfinished)
    throw error
  } finally {
    copy.close()
  }
  const target = asidePath(disk, path)
  disk.rename(unfinished, target)
  return target
}
