import { threshold } from '../../base/fault-injection/buggify.js'
import type { Disk } from '../../ports/disk.js'
import { SECTOR_BYTES } from './record.js'

/** Bytes to read at once, unless a record is longer. */
const WINDOW_BYTES = 1024 * 1024
const ZEROS = Buffer.alloc(64 * 1024)

/**
 * A sliding window over the segment being read. It reuses one buffer, because allocating memory for
 * a whole segment takes longer than reading it.
 */
export class SegmentWindow {
  readonly #disk: Disk
  readonly #bytesMin: number
  #buffer = new Uint8Array(0)
  #path = ''
  #fileBytes = 0
  #start = 0
  #bytes: Uint8Array = this.#buffer

  constructor(disk: Disk, bytesMin = threshold('wal/read-window-bytes', WINDOW_BYTES)) {
    this.#disk = disk
    this.#bytesMin = bytesMin
  }

  /** The current window. The next read overwrites it. */
  get bytes(): Uint8Array {
    return this.#bytes
  }

  /** File offset of the window. It is sector-aligned, so sector boundaries match the file's. */
  get start(): number {
    return this.#start
  }

  /** Moves to the beginning of a file. Throws DiskError, as `seek` does. */
  open(path: string): void {
    this.#path = path
    this.#fileBytes = this.#disk.stat(path)?.bytes ?? 0
    this.#read(0, 0)
  }

  /**
   * Ensures that `bytes` holds `count` bytes from file offset `offset`, or ends where the file
   * ends. Returns the position of `offset` in `bytes`. Offsets must not decrease between calls.
   */
  seek(offset: number, count: number): number {
    const end = Math.min(offset + count, this.#fileBytes)
    if (end > this.#start + this.#bytes.length) this.#read(offset - (offset % SECTOR_BYTES), end)
    return offset - this.#start
  }

  /** Reads to the end of the file. Returns the offset after its last non-zero byte, or `offset`. */
  endOfContent(offset: number): number {
    let end = offset
    for (let next = offset; next < this.#fileBytes; next = this.#start + this.#bytes.length) {
      const at = this.seek(next, 1)
      const length = lengthOfContent(this.#bytes.subarray(at))
      if (length > 0) end = next + length
    }
    return end
  }

  #read(start: number, end: number): void {
    const wanted = Math.min(Math.max(end - start, this.#bytesMin), this.#fileBytes - start)
    if (wanted > this.#buffer.length) this.#buffer = new Uint8Array(wanted)
    const read = this.#disk.readInto(this.#path, start, this.#buffer.subarray(0, wanted))
    // Another process may have truncated the file in the meantime.
    if (read < wanted) this.#fileBytes = start + read
    this.#start = start
    this.#bytes = this.#buffer.subarray(0, read)
  }
}

/** Length without trailing zeros. */
function lengthOfContent(bytes: Uint8Array): number {
  let end = bytes.length
  // Most segments end in megabytes of zeros, so compare whole chunks first.
  while (end >= ZEROS.length && ZEROS.equals(bytes.subarray(end - ZEROS.length, end))) {
    end -= ZEROS.length
  }
  while (end > 0 && bytes[end - 1] === 0) end--
  return end
}
