import { type DeferredBytes, encodedNow } from '../../base/bytes/deferred-bytes.js'
import { bytesFromLatin1, latin1FromBytes } from '../../base/bytes/latin1.js'
import { invariant } from '../../base/invariant.js'
import type { EngineBatch, EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { BUCKETS, type Bucket, bucketByte, bucketRange, engineKey } from './buckets.js'

const ENTRIES_PER_READ = 1000
/** Approximate engine overhead per entry, in addition to key and value. */
const ENTRY_OVERHEAD_BYTES = 12

/** The last change of each key, by engine key as a latin1 string; undefined = deleted. */
type Changes<Value = Uint8Array> = Map<string, Value | undefined>

/** The buckets whose sizes are counted here. `meta` has a few keys of a fixed size. */
const SIZED_BUCKETS = BUCKETS.filter((bucket) => bucket !== 'key' && bucket !== 'meta')

const entryBytes = (key: Uint8Array, value: { readonly length: number } | undefined): number =>
  value === undefined ? 0 : 1 + key.length + value.length + ENTRY_OVERHEAD_BYTES

/**
 * All buckets except `key`, which holds the rows. They are small and change often, so a batch
 * carries only the last change of each key.
 */
export class SmallBuckets {
  readonly #engine: KeyValueEngine
  /** The buckets that have not been read yet, each with its growth since the backend was opened. */
  readonly #unmeasured = new Map<Bucket, number>(SIZED_BUCKETS.map((bucket) => [bucket, 0]))
  #changes: Changes<Uint8Array | DeferredBytes> = new Map()
  #inFlight: Changes = new Map()
  #changedBytes = 0
  /** Size of the buckets that have been read. Read-only outside this class. */
  bytes = 0

  constructor(engine: KeyValueEngine) {
    this.#engine = engine
  }

  /** Number of changed keys that are in no batch yet. */
  get changeCount(): number {
    return this.#changes.size
  }

  /** Size of the changes that are in no batch yet. */
  get changedBytes(): number {
    return this.#changedBytes
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const value = this.#find(engineKey(bucket, key))
    return value && encodedNow(value)
  }

  #find(full: Uint8Array): Uint8Array | DeferredBytes | undefined {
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
  set(bucket: Bucket, key: Uint8Array, value: Uint8Array | DeferredBytes | undefined): void {
    invariant(bucket !== 'key', 'bucket key is written row by row')
    const full = engineKey(bucket, key)
    if (bucket !== 'meta')
      this.#grow(bucket, entryBytes(key, value) - entryBytes(key, this.#find(full)))
    const name = latin1FromBytes(full)
    const replaced = this.#changes.get(name)
    this.#changes.set(name, value)
    this.#changedBytes +=
      (value?.length ?? 0) + (replaced === undefined ? key.length : -replaced.length)
  }

  #grow(bucket: Bucket, bytes: number): void {
    const grown = this.#unmeasured.get(bucket)
    if (grown === undefined) this.bytes += bytes
    else this.#unmeasured.set(bucket, grown + bytes)
  }

  setMeta(key: string, value: Uint8Array): void {
    this.set('meta', bytesFromLatin1(key), value)
  }

  /**
   * Passes the entries of a bucket as of now to `visit`, in no particular order, and holds only a
   * chunk of them at a time. Keys have no bucket prefix. From its first scan on, a bucket counts in
   * `bytes`. Startup scans all of them.
   */
  scan(
    bucket: Bucket,
    visit: (entry: EngineEntry) => void,
    done: (failure: Error | undefined) => void,
  ): void {
    invariant(bucket !== 'key', 'bucket key is read through cursors')
    const first = String.fromCharCode(bucketByte(bucket))
    const changes: Changes = new Map(
      [...this.#inFlight, ...this.#changes]
        .filter(([name]) => name.startsWith(first))
        .map(([name, value]) => [name, value && encodedNow(value)]),
    )
    const grownBefore = this.#unmeasured.get(bucket) ?? 0
    const iterator = this.#engine.iterator(bucketRange(bucket))
    let bytes = 0
    const pass = (full: Uint8Array, value: Uint8Array): void => {
      const key = full.subarray(1)
      bytes += entryBytes(key, value)
      visit({ key, value })
    }
    const finish = (): void => {
      iterator.close()
      for (const [name, value] of changes)
        if (value !== undefined) pass(bytesFromLatin1(name), value)
      const grown = this.#unmeasured.get(bucket)
      if (grown !== undefined) {
        this.#unmeasured.delete(bucket)
        this.bytes += bytes + grown - grownBefore
      }
      done(undefined)
    }
    const onEntries = (failure: Error | undefined, entries: readonly EngineEntry[]): void => {
      if (failure !== undefined) {
        done(failure)
        return
      }
      for (const { key, value } of entries) if (!changes.has(latin1FromBytes(key))) pass(key, value)
      if (entries.length === 0) finish()
      else iterator.next(ENTRIES_PER_READ, onEntries)
    }
    iterator.next(ENTRIES_PER_READ, onEntries)
  }

  /** Moves the changes into a batch. Reads find them in memory until `onWritten` is called. */
  moveInto(batch: EngineBatch): void {
    this.#inFlight = new Map()
    for (const [name, change] of this.#changes) {
      const value = change && encodedNow(change)
      if (value === undefined) batch.delete(bytesFromLatin1(name))
      else batch.put(bytesFromLatin1(name), value)
      this.#inFlight.set(name, value)
    }
    this.#changes = new Map()
    this.#changedBytes = 0
  }

  onWritten(): void {
    this.#inFlight = new Map()
  }
}
