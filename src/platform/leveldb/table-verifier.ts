import { closeSync, fstatSync, openSync } from 'node:fs'
import { checkTableContent, type StoreDamaged } from './level-check.js'
import { readFully } from './table-blocks.js'

/** The buffer grows in such steps: most tables differ by some bytes only. */
const STEP_BYTES = 1024 * 1024

/**
 * Verifies tables one after the other in one buffer. New memory for each would take longer than
 * its checksums: the system provides it page by page.
 */
export class TableVerifier {
  #buffer = new Uint8Array(0)

  /** What is wrong with a table; undefined = it is sound. Throws when it cannot be read. */
  damageOf(path: string): StoreDamaged | undefined {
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
