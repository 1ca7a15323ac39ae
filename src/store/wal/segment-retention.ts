import type { LogIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Disk, DiskFile } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import { type SegmentName, segmentsAmong, segmentsFrom } from './segment-name.js'
import { WalError, walErrorTexts } from './wal-error.js'

/** A reader can raise the number of segments to this multiple of the limit. */
const NEEDED_FILES_FACTOR = 2

interface LockedSegment {
  readonly segment: SegmentName
  readonly file: DiskFile
}

/**
 * The segments that the WAL still needs. Each is open and locked, which keeps other processes,
 * including etcd's tools, out of the directory. Released segments may be purged.
 */
export class LockedSegments {
  readonly #segments: LockedSegment[] = []
  readonly #log: Log | undefined
  #isLockUnsupported = false

  constructor(log: Log | undefined) {
    this.#log = log
  }

  get tail(): LockedSegment {
    const tail = this.#segments.at(-1)
    invariant(tail !== undefined, 'a WAL has a segment')
    return tail
  }

  /** Locks a segment file and appends it to the list. Throws LOCKED if it is already locked. */
  add(segment: SegmentName, file: DiskFile): void {
    const previous = this.#segments.at(-1)
    invariant(
      previous === undefined || previous.segment.sequence + 1 === segment.sequence,
      'segments are held without a gap',
    )
    this.#segments.push({ segment, file })
    if (this.#isLockUnsupported) return
    const outcome = file.tryLock()
    if (outcome === 'held') {
      throw new WalError('LOCKED', { message: `${walErrorTexts.LOCKED}: ${file.path}` })
    }
    if (outcome === 'locked') return
    this.#isLockUnsupported = true
    this.#log?.warn('cannot lock WAL segments: another etcd could open the same directory', {
      path: file.path,
    })
  }

  /** Releases the segments before the last one that starts below `index`; never the tail. */
  releaseTo(index: LogIndex): void {
    const above = this.#segments.findIndex(({ segment }) => segment.index >= index)
    const released = (above < 0 ? this.#segments.length : above) - 1
    for (const { file } of this.#segments.splice(0, Math.max(0, released))) file.close()
  }

  /**
   * Removes the oldest released segments while there are more than `filesMax`. Returns their names.
   * The segments from the entry `neededIndex` on stay, unless they exceed the limit too far.
   */
  purge(
    disk: Disk,
    directory: string,
    filesMax: number,
    neededIndex?: LogIndex,
  ): readonly string[] {
    const segments = segmentsAmong(disk.list(directory))
    const needed =
      neededIndex === undefined ? 0 : (segmentsFrom(segments, neededIndex)?.length ?? 0)
    const kept = needed <= NEEDED_FILES_FACTOR * filesMax ? Math.max(needed, filesMax) : filesMax
    const excess = filesMax === 0 ? 0 : Math.max(0, segments.length - kept)
    const oldestLocked = this.#segments[0]?.segment.sequence ?? 0
    const removed = segments.slice(0, excess).filter(({ sequence }) => sequence < oldestLocked)
    for (const { name } of removed) disk.discard(`${directory}/${name}`)
    return removed.map(({ name }) => name)
  }

  close(): void {
    for (const { file } of this.#segments.splice(0)) file.close()
  }
}
