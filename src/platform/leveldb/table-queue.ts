import { rmSync } from 'node:fs'
import { TableVerifier } from './table-verifier.js'

/** Tables that threads verify together: each takes the next one when it is free. */
export interface TableQueue {
  readonly paths: readonly string[]
  /** Whether a path is removed as soon as its content was found sound. */
  readonly areLinks: boolean
  /** One number in shared memory: how many paths were taken. */
  readonly taken: Int32Array
}

/** A queue of which nothing is taken yet; it can be sent to threads. */
export function createTableQueue(paths: readonly string[], areLinks: boolean): TableQueue {
  const taken = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  return { paths, areLinks, taken }
}

/** Verifies tables until none is left, and gives the path of each that is sound. */
export function* takeSound({ paths, areLinks, taken }: TableQueue): Generator<string> {
  const verifier = new TableVerifier()
  for (;;) {
    const path = paths[Atomics.add(taken, 0, 1)]
    if (path === undefined) return
    try {
      if (verifier.damageOf(path) !== undefined) continue
      if (areLinks) rmSync(path)
    } catch {
      // The owner of the queue looks at it again, and says what is wrong.
      continue
    }
    yield path
  }
}
