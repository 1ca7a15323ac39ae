/** Keeps data that a repair takes out of use. Nothing reads or deletes these files later. */
import { lowBytesOf } from '../../base/no-space.js'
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
 * DiskError, and leaves no partial copy then. If the whole file would make the disk low on space,
 * the copy is sparse and has only the range `lost`, which the caller is about to destroy.
 */
export function copyAside(
  disk: Disk,
  path: string,
  lost: Readonly<{ start: number; end?: number }>,
): string {
  const unfinished = `${path}.broken.tmp`
  const size = disk.stat(path)?.bytes ?? 0
  const usage = disk.usage(path)
  const { start, end = size } = usage.freeBytes - size < lowBytesOf(usage) ? lost : { start: 0 }
  const chunk = new Uint8Array(Math.min(end - start, COPY_CHUNK_BYTES))
  const copy = disk.open(unfinished, { create: true, isDurable: false })
  try {
    for (let offset = start; offset < end; offset += chunk.length) {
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
