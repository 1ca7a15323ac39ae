import type { Disk } from '../../ports/disk.js'
import { SECTOR_BYTES } from './record.js'

/** So much is read at once, unless a record is longer. */
const WINDOW_BYTES = 1024 * 1024
const ZEROS = Buffer.alloc(64 * 1024)

/**
 * The part of a segment that is being read. All parts use the same memory: new memory for a whole
 * segment takes longer than reading it.
 */
export class SegmentWindow {
  readonly #disk: Disk
  readonly #bytesMin: number
  #buffer = new Uint8Array(0)
  #path = ''
  #fileBytes = 0
  #start = 0
  #bytes: Uint8Array = this.#buffer

  constructor(disk: Disk, bytesMin = WINDOW_BYTES) {
    this.#disk = disk
    this.#bytesMin = bytesMin
  }

  /** What was read last; the next read overwrites it. */
  get bytes(): Uint8Array {
    return this.#bytes
  }

  /** Where that begins in the file: at a sector, so that it has the sectors of the file. */
  get start(): number {
    return this.#start
  }

  /** Goes to the beginning of a file. Throws DiskError, as `show` does. */
  open(path: string): void {
    this.#path = path
    this.#fileBytes = this.#disk.stat(path)?.bytes ?? 0
    this.#read(0, 0)
  }

  /**
   * Sees to it that `bytes` has so many from an offset of the file on, or ends where the file does.
   * Returns the place of the offset in it. Offsets do not decrease.
   */
  show(offset: number, count: number): number {
    const end = Math.min(offset + count, this.#fileBytes)
    if (end > this.#start + this.#bytes.length) this.#read(offset - (offset % SECTOR_BYTES), end)
    return offset - this.#start
  }

  /** Reads on to the end of the file. Behind its last byte that is not zero, `offset` at least. */
  endOfContent(offset: number): number {
    let end = offset
    for (let next = offset; next < this.#fileBytes; next = this.#start + this.#bytes.length) {
      const at = this.show(next, 1)
      const length = lengthOfContent(this.#bytes.subarray(at))
      if (length > 0) end = next + length
    }
    return end
  }

  #read(start: number, end: number): void {
    const wanted = Math.min(Math.max(end - start, this.#bytesMin), this.#fileBytes - start)
    if (wanted > this.#buffer.length) this.#buffer = new Uint8Array(wanted)
    const read = this.#disk.readInto(this.#path, start, this.#buffer.subarray(0, wanted))
    // The file of another process may have been cut meanwhile.
    if (read < wanted) this.#fileBytes = start + read
    this.#start = start
    this.#bytes = this.#buffer.subarray(0, read)
  }
}

/** How many bytes there are without the zeros at their end. */
function lengthOfContent(bytes: Uint8Array): number {
  let end = bytes.length
  // Most segments end in megabytes of zeros: whole pieces are compared at once.
  while (end >= ZEROS.length && ZEROS.equals(bytes.subarray(end - ZEROS.length, end))) {
    end -= ZEROS.length
  }
  while (end > 0 && bytes[end - 1] === 0) end--
  return end
}
