import { wholeBytes } from '../../base/bytes/large-bytes.js'
import type { Disk, DiskDone } from '../../ports/disk.js'
import { encodeSnapshotFile, type LargeSnapshot } from './snapshot-file.js'

/** Name of the spare in `member/`. */
export const SPARE_SNAPSHOT = 'snapshot.spare'
/** Snapshots of a v2 store that holds only the membership are smaller than this. */
const SPARE_BYTES_MAX = 1024 * 1024

/**
 * A second copy of the newest snapshot, outside of `member/snap`. The backend has the membership
 * too, but only a snapshot has the v2 store, or proves that it is empty. The spare is overwritten
 * in place and never synced: its checksum tells whether it can be used.
 */
export class SpareSnapshot {
  readonly #disk: Disk
  readonly #path: string

  constructor(disk: Disk, memberDirectory: string) {
    this.#disk = disk
    this.#path = `${memberDirectory}/${SPARE_SNAPSHOT}`
  }

  /**
   * Starts a write off the main thread. Returns false, and never calls `done`, if the snapshot is
   * too large to be written twice: that leaves no spare. Throws DiskError.
   */
  write({ data, metadata }: LargeSnapshot, done: DiskDone): boolean {
    if (data.length > SPARE_BYTES_MAX) {
      if (this.#disk.stat(this.#path) !== undefined) this.#disk.remove(this.#path)
      return false
    }
    const file = this.#disk.open(this.#path, { create: true, isDurable: false, isLazy: true })
    file.write(encodeSnapshotFile({ data: wholeBytes(data), metadata }), 0, (failure) => {
      try {
        file.close()
      } catch {
        // Ignore the failure: the checksum tells a reader whether the file can be used.
      }
      done(failure)
    })
    return true
  }
}
