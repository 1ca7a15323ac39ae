import { ownedBytes } from '../../../base/bytes/owned-bytes.js'
import { invariant } from '../../../base/invariant.js'
import type { KeyValue } from '../../../wire/mvccpb.js'
import type * as rpc from '../../../wire/rpc.js'
import { type CachedRange, overlaps } from '../kv/range-cache.js'

/** Maximum number of leased keys, and their maximum total size. */
const KEYS_MAX = 8192
const BYTES_MAX = 64 * 1024 * 1024
/** How long a released key is not acquired again, ms; and how many released keys are tracked. */
const REACQUIRE_DELAY_MS = 2000
const RELEASED_MAX = 8192

/** The cached value of a leased key. No one else changes the key while it is leased. */
export interface CachedValue {
  /** The header of the response that the value came from, or of this proxy's latest write. */
  readonly header: rpc.ResponseHeader
  /** undefined = there is no such key. */
  readonly kv: KeyValue | undefined
}

/** A key-value is a view of the transaction that read or wrote it, which may be far larger. */
const owned = ({ header, kv }: CachedValue): CachedValue => ({
  header,
  kv: kv && { ...kv, key: ownedBytes(kv.key), value: ownedBytes(kv.value) },
})

/** A key of which this proxy is the only writer. */
export class LeasedKey {
  /** The client's key as latin1. */
  readonly name: string
  /** The revision at which the proxy leased the key: the create revision of its lease key. */
  readonly revision: number
  #known: CachedValue
  #settled: Promise<void> | undefined

  constructor(name: string, revision: number, known: CachedValue) {
    this.name = name
    this.revision = revision
    this.#known = owned(known)
  }

  get known(): CachedValue {
    return this.#known
  }

  /** Resolves when the writes now in flight have completed; undefined = there are none. */
  get settled(): Promise<void> | undefined {
    return this.#settled
  }

  /** Records a write by this proxy. */
  learn(known: CachedValue): void {
    // Deleting a key that is not there leaves the revision unchanged.
    invariant(
      known.header.revision >= this.revision,
      'the revision of a leased key never decreases',
    )
    this.#known = owned(known)
  }

  /**
   * Queues a write after those in flight. Call the returned function when the write has completed.
   */
  enqueue(): () => void {
    let leave = (): void => undefined
    const left = new Promise<void>((resolve) => {
      leave = resolve
    })
    const before = this.#settled ?? Promise.resolve()
    const settled = before.then(() => left)
    this.#settled = settled
    void settled.then(() => {
      if (this.#settled === settled) this.#settled = undefined
    })
    return leave
  }
}

/** The keys that this proxy leases, in LRU order. */
export class LeasedKeys {
  readonly #keys = new Map<string, LeasedKey>()
  /** The release time of recently released keys. */
  readonly #releasedAt = new Map<string, number>()
  #bytes = 0

  get size(): number {
    return this.#keys.size
  }

  get(name: string): LeasedKey | undefined {
    return this.#keys.get(name)
  }

  /** Like `get`, and marks the key as recently used. */
  use(name: string): LeasedKey | undefined {
    const key = this.#keys.get(name)
    if (key === undefined) return undefined
    this.#keys.delete(name)
    this.#keys.set(name, key)
    return key
  }

  within(range: CachedRange): readonly LeasedKey[] {
    if (range.end === '') {
      const key = this.#keys.get(range.key)
      return key === undefined ? [] : [key]
    }
    return [...this.#keys.values()].filter(({ name }) => overlaps(range, { key: name, end: '' }))
  }

  /**
   * Adds a key. Returns the least recently used keys that must be released to stay within the
   * limits.
   */
  add(key: LeasedKey): readonly LeasedKey[] {
    invariant(!this.#keys.has(key.name), 'a key is leased once')
    this.#keys.set(key.name, key)
    this.#bytes += bytesOf(key)
    const excess: LeasedKey[] = []
    let [count, bytes] = [this.#keys.size, this.#bytes]
    for (const oldest of this.#keys.values()) {
      if (count <= KEYS_MAX && bytes <= BYTES_MAX) break
      excess.push(oldest)
      count -= 1
      bytes -= bytesOf(oldest)
    }
    return excess
  }

  learn(key: LeasedKey, known: CachedValue): void {
    this.#bytes -= bytesOf(key)
    key.learn(known)
    this.#bytes += bytesOf(key)
  }

  /** Returns false when this key is not held any more. */
  maybeRemove(key: LeasedKey): boolean {
    if (this.#keys.get(key.name) !== key) return false
    this.#keys.delete(key.name)
    this.#bytes -= bytesOf(key)
    this.#releasedAt.delete(key.name)
    this.#releasedAt.set(key.name, performance.now())
    for (const oldest of this.#releasedAt.keys()) {
      if (this.#releasedAt.size <= RELEASED_MAX) break
      this.#releasedAt.delete(oldest)
    }
    return true
  }

  /** A key that was just released is left for a while to the proxy that asked for it. */
  mayAcquire(name: string): boolean {
    const since = this.#releasedAt.get(name)
    if (since !== undefined && performance.now() - since <= REACQUIRE_DELAY_MS) return false
    this.#releasedAt.delete(name)
    return true
  }

  clear(): void {
    this.#keys.clear()
    this.#releasedAt.clear()
    this.#bytes = 0
  }
}

const bytesOf = ({ name, known }: LeasedKey): number => name.length + (known.kv?.value.length ?? 0)

/**
 * Waits for earlier writes of these keys. Call the returned function when this write has completed.
 */
export async function lockKeys(keys: readonly LeasedKey[]): Promise<() => void> {
  // Enqueue on all keys in one synchronous step, so that two writes cannot deadlock.
  const before = keys.map(({ settled }) => settled)
  const leaves = keys.map((key) => key.enqueue())
  await Promise.all(before)
  return () => {
    for (const leave of leaves) leave()
  }
}
