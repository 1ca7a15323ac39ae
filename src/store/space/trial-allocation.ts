import { isNoSpace } from '../../base/no-space.js'
import type { Disk, DiskFile } from '../../ports/disk.js'
import { CHUNK_BYTES, ignoreDiskError, noise } from './reserve-file.js'

/**
 * Measures free space by writing a nameless file of up to `bytesMax`, which also sees a disk quota.
 * Passes `done` the bytes that fit, possibly before it returns. A failure of another kind says
 * nothing about space, and counts as `bytesMax`. The file is not synced.
 */
export function tryAllocation(
  disk: Disk,
  directory: string,
  bytesMax: number,
  done: (bytes: number) => void,
): void {
  const path = `${directory}/probe.tmp`
  let file: DiskFile
  try {
    file = disk.open(path, { create: true, isDurable: false })
  } catch (error) {
    done(isNoSpace(error) ? 0 : bytesMax)
    return
  }
  // A crash must not leave the space allocated.
  ignoreDiskError(() => disk.remove(path))
  const chunk = noise(Math.min(CHUNK_BYTES, bytesMax), 0)
  const writeNext = (failure?: Error): void => {
    const { bytes } = file
    if (failure === undefined && bytes < bytesMax) {
      file.write(chunk.subarray(0, bytesMax - bytes), bytes, writeNext)
      return
    }
    ignoreDiskError(() => file.truncate(0))
    ignoreDiskError(() => file.close())
    done(isNoSpace(failure) ? bytes : bytesMax)
  }
  writeNext()
}
