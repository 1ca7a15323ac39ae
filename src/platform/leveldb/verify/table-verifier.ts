import { closeSync, fstatSync, openSync } from 'node:fs'
import { readFully } from '../format/table-blocks.js'
import { type BackendCorrupt, checkTableContent } from './level-check.js'

/** The buffer grows in steps of this size, because most tables differ by only a few bytes. */
const STEP_BYTES = 1024 * 1024

/**
 * Verifies tables one after another in a reused buffer. The page faults of a new buffer for each
 * table would take longer than the checksums.
 */
export class TableVerifier {
  #buffer = new Uint8Array(0)

  /** The table's corruption, or undefined if it is intact. Throws if it cannot be read. */
  corruptionOf(path: string): BackendCorrupt | undefined {
    const file = openSync(path, 'r')
    try {
      const { size } = fstatSync(file)
      if (this.#buffer.length < size) {
        this.#buffer = new Uint8Array(Math.ceil(size / STEP_BYTES) * STEP_BYTES)
      }
      const content = this.#buffer.subarray(0, size)
      readFully(file, content, 0)
      return checkTableContent(path, content)
    } finally {
      closeSync(file)
    }
  }
}
