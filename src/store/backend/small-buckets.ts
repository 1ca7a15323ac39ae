import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import { invariant } from '../../base/invariant.js'
import type { EngineBatch, EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { type Bucket, bucketByte, bucketRange, engineKey } from './buckets.js'

const ENTRIES_PER_READ = 1000

/** The last change of each key, by engine key as a latin1 string; undefined = deleted. */
type Changes = Map<string, Uint8Array | undefined>

/**
 * All buckets except `key`, which holds the rows. They are small and change often, so a batch
 * carries only the last change of each key.
 */
export class SmallBuckets {
  readonly #engine: KeyValueEngine
  #changes: Changes = new Map()
  #inFlight: Changes = new Map()
  #changedBytes = 0
  /** Whether there are changes that are in no batch yet. Read-only outside this class. */
  isChanged = false

  constructor(engine: KeyValueEngine) {
    this.#engine = engine
  }

  /** Size of the changes that are in no batch yet. */
  get changedBytes(): number {
    return this.#changedBytes
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const full = engineKey(bucket, key)
    const name = latin1FromBytes(full)
    for (const changes of [this.#changes, this.#inFlight]) {
      if (changes.has(name)) return changes.get(name)
    }
    return this.#engine.get(full)
  }

  getMeta(key: string): Uint8Array | undefined {
    return this.get('meta', bytesFromLatin1(key))
  }

  /** Sets a key, or deletes it with undefined. The value must not change afterwards. */
  set(bucket: Bucket, key: Uint8Array, value: Uint8Array | undefined): void {
    invariant(bucket !== 'key', 'bucket key is written row by row')
    this.#changes.set(latin1FromBytes(engineKey(bucket, key)), value)
    this.isChanged = true
    this.#changedBytes += key.length + (value?.length ?? 0)
  }

  setMeta(key: string, value: Uint8Array): void {
    this.set('meta', bytesFromLatin1(key), value)
  }

  /** Reads a whole bucket as of now, in key order. Keys are returned without the bucket prefix. */
  readAll(
    bucket: Bucket,
    done: (failure: Error | undefined, entries: readonly EngineEntry[]) => void,
  ): void {
    invariant(bucket !== 'key', 'bucket key is read through cursors')
    const found: Changes = new Map()
    const changes = [...this.#inFlight, ...this.#changes]
    const iterator = this.#engine.iterator(bucketRange(bucket))
    const finish = (): void => {
      iterator.close()
      const first = String.fromCharCode(bucketByte(bucket))
      for (const [name, value] of changes) if (name.startsWith(first)) found.set(name, value)
      const entries: EngineEntry[] = []
      for (const name of [...found.keys()].sort()) {
        const value = found.get(name)
        if (value !== undefined) entries.push({ key: bytesFromLatin1(name.slice(1)), value })
      }
      done(undefined, entries)
    }
    const onEntries = (failure: Error | undefined, entries: readonly EngineEntry[]): void => {
      if (failure !== undefined) {
        done(failure, [])
        return
      }
      for (const { key, value } of entries) found.set(latin1FromBytes(key), value)
      if (entries.length === 0) finish()
      else iterator.next(ENTRIES_PER_READ, onEntries)
    }
    iterator.next(ENTRIES_PER_READ, onEntries)
  }

  /** Moves the changes into a batch. Reads find them in memory until `onWritten` is called. */
  moveInto(batch: EngineBatch): void {
    for (const [name, value] of this.#changes) {
      if (value === undefined) batch.delete(bytesFromLatin1(name))
      else batch.put(bytesFromLatin1(name), value)
    }
    this.#inFlight = this.#changes
    this.#changes = new Map()
    this.isChanged = false
    this.#changedBytes = 0
  }

  onWritten(): void {
    this.#inFlight = new Map()
  }
}
