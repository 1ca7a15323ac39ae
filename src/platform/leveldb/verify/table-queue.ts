import { rmSync } from 'node:fs'
import { TableVerifier } from './table-verifier.js'

/** A work queue of tables to verify, shared between threads. */
export interface TableQueue {
  readonly paths: readonly string[]
  /** Whether each path is removed once its content is verified. */
  readonly areLinks: boolean
  /** One number in shared memory: how many paths were taken. */
  readonly taken: Int32Array
}

/** A new queue, which can be sent to threads. */
export function createTableQueue(paths: readonly string[], areLinks: boolean): TableQueue {
  const taken = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  return { paths, areLinks, taken }
}

/** Verifies tables until the queue is empty, and yields the path of each intact one. */
export function* verifyQueued({ paths, areLinks, taken }: TableQueue): Generator<string> {
  const verifier = new TableVerifier()
  for (;;) {
    const path = paths[Atomics.add(taken, 0, 1)]
    if (path === undefined) return
    try {
      if (verifier.corruptionOf(path) !== undefined) continue
      if (areLinks) rmSync(path)
    } catch {
      // The queue's owner rechecks the table and reports the error.
      continue
    }
    yield path
  }
}
