import { crc32c } from '../../base/bytes/crc32c.js'
import type {
  Completion,
  EngineEntry,
  KeyValueEngine,
  KeyValueEngines,
} from '../../ports/key-value-engine.js'
import { bucketOfByte } from './buckets.js'
import { RECEIVING, stagedName } from './engine-names.js'
import {
  END_MARK,
  getWord,
  invalidSnapshot,
  RECORD_BYTES_MAX,
  RECORD_HEADER_BYTES,
  SNAPSHOT_MAGIC,
} from './snapshot-format.js'

/**
 * Loads a streamed snapshot into a separate engine and verifies it. After `finish` succeeds, it is
 * staged under the index of its Raft snapshot: durable, but unused until `installStaged`.
 *
 * open → receiving → finished | aborted. Each call must complete before the next one.
 */
export class SnapshotLoader {
  readonly #engines: KeyValueEngines
  readonly #index: number
  #engine: KeyValueEngine | undefined
  #rest: Uint8Array = new Uint8Array(0)
  #crc = 0
  #hasHeader = false
  #isComplete = false
  /** Written again with sync at the end, which makes all earlier writes durable. */
  #lastRecord: EngineEntry | undefined

  private constructor(engines: KeyValueEngines, index: number, engine: KeyValueEngine) {
    this.#engines = engines
    this.#index = index
    this.#engine = engine
  }

  /** Starts receiving the snapshot at `index`. Removes the leftovers of an earlier attempt. */
  static open(
    engines: KeyValueEngines,
    index: number,
    done: (failure: Error | undefined, receiver: SnapshotLoader | undefined) => void,
  ): void {
    engines.destroy(RECEIVING, (failure) => {
      if (failure !== undefined) {
        done(failure, undefined)
        return
      }
      engines.open(RECEIVING, (openFailure, engine) => {
        if (engine === undefined) done(openFailure, undefined)
        else done(undefined, new SnapshotLoader(engines, index, engine))
      })
    })
  }

  /** Loads the next chunk, which may end anywhere. Fails if the bytes are not a valid snapshot. */
  push(chunk: Uint8Array, done: Completion): void {
    const engine = this.#engine
    if (engine === undefined) {
      done(invalidSnapshot('chunk after the end'))
      return
    }
    const bytes = joined(this.#rest, chunk)
    const batch = engine.batch()
    let at: number
    try {
      at = this.#take(bytes, (key, value) => {
        batch.put(key, value)
        this.#lastRecord = { key, value }
      })
    } catch (thrown) {
      batch.discard()
      done(thrown instanceof Error ? thrown : invalidSnapshot('unreadable'))
      return
    }
    this.#rest = bytes.slice(at)
    if (batch.count === 0) {
      batch.discard()
      done(undefined)
      return
    }
    batch.write({ sync: false }, done)
  }

  /**
   * Stages the snapshot durably, or fails if it is incomplete. A leader may send a snapshot twice.
   * One that is already staged under this index is complete and may be about to be installed, so it
   * is kept and the new one is discarded.
   */
  finish(done: Completion): void {
    const engine = this.#engine
    if (engine === undefined || !this.#isComplete || this.#rest.length > 0) {
      done(invalidSnapshot('truncated'))
      return
    }
    const staged = stagedName(this.#index)
    const steps: ((next: Completion) => void)[] = [
      (next) => syncAll(engine, this.#lastRecord, next),
      (next) => this.#close(engine, next),
      (next) => this.#stage(staged, next),
    ]
    runSteps(steps, done)
  }

  #stage(staged: string, done: Completion): void {
    this.#engines.list((failure, names) => {
      if (failure !== undefined) done(failure)
      else if (names.includes(staged)) this.#engines.destroy(RECEIVING, done)
      else this.#engines.rename(RECEIVING, staged, done)
    })
  }

  /**
   * Aborts and removes what was received. Also call this after a failed `finish`: an engine that is
   * left open would block the next attempt.
   */
  abort(done: Completion): void {
    const engine = this.#engine
    if (engine === undefined) {
      done(undefined)
      return
    }
    const steps = [
      (next: Completion) => this.#close(engine, next),
      (next: Completion) => this.#engines.destroy(RECEIVING, next),
    ]
    runSteps(steps, done)
  }

  #close(engine: KeyValueEngine, done: Completion): void {
    this.#engine = undefined
    engine.close(done)
  }

  /** Reads complete records and returns the number of bytes consumed. */
  #take(bytes: Uint8Array, put: (key: Uint8Array, value: Uint8Array) => void): number {
    let at = 0
    if (!this.#hasHeader) {
      if (bytes.length < SNAPSHOT_MAGIC.length) return 0
      if (SNAPSHOT_MAGIC.some((byte, index) => bytes[index] !== byte))
        throw invalidSnapshot('wrong magic number')
      this.#hasHeader = true
      at = SNAPSHOT_MAGIC.length
    }
    while (bytes.length - at >= RECORD_HEADER_BYTES) {
      if (this.#isComplete) throw invalidSnapshot('bytes after the end')
      const keyBytes = getWord(bytes, at)
      if (keyBytes === END_MARK) {
        const crc = crc32c(bytes, 0, at + 4, this.#crc)
        if (getWord(bytes, at + 4) !== crc) throw invalidSnapshot('checksum mismatch')
        this.#isComplete = true
        at += RECORD_HEADER_BYTES
        this.#crc = 0
        return this.#endsAt(bytes, at)
      }
      const size = keyBytes + getWord(bytes, at + 4)
      if (size > RECORD_BYTES_MAX || keyBytes === 0) throw invalidSnapshot('bad record length')
      if (bytes.length - at < RECORD_HEADER_BYTES + size) break
      const start = at + RECORD_HEADER_BYTES
      if (bucketOfByte(bytes[start] as number) === undefined)
        throw invalidSnapshot('unknown bucket')
      put(bytes.subarray(start, start + keyBytes), bytes.subarray(start + keyBytes, start + size))
      at = start + size
    }
    this.#crc = crc32c(bytes, 0, at, this.#crc)
    return at
  }

  #endsAt(bytes: Uint8Array, at: number): number {
    if (bytes.length > at) throw invalidSnapshot('bytes after the end')
    return at
  }
}

function syncAll(engine: KeyValueEngine, last: EngineEntry | undefined, done: Completion): void {
  const batch = engine.batch()
  if (last !== undefined) batch.put(last.key, last.value)
  batch.write({ sync: true }, done)
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  if (first.length === 0) return second
  const both = new Uint8Array(first.length + second.length)
  both.set(first)
  both.set(second, first.length)
  return both
}

/** Runs steps one after the other until one fails. */
export function runSteps(steps: readonly ((next: Completion) => void)[], done: Completion): void {
  const [first, ...rest] = steps
  if (first === undefined) {
    done(undefined)
    return
  }
  first((failure) => {
    if (failure !== undefined) done(failure)
    else runSteps(rest, done)
  })
}
