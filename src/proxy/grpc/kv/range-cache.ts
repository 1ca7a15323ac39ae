import { ownedBytes } from '../../../base/bytes/owned-bytes.js'

/** Maximum number of cached ranges. */
const ENTRIES_MAX = 2048
/** Maximum total size of cached requests and responses, and of one entry. */
const BYTES_MAX = 64 * 1024 * 1024
const ENTRY_BYTES_MAX = BYTES_MAX / 16
/** How long a response is served after it was requested, ms. */
const AGE_MS_MAX = 1000

/** Keys as latin1: `end` is '' for one key, '\0' for all keys from `key` on, else exclusive. */
export interface CachedRange {
  readonly key: string
  readonly end: string
}

interface Entry extends CachedRange {
  readonly response: Uint8Array
  readonly revision: number
}

/** The state of the cache when a range is requested from a member. */
export interface RequestStamp {
  /** Counts the writes, so that a response requested before a write is not cached after it. */
  readonly generation: number
  readonly expiresAtMs: number
}

const endOf = ({ key, end }: CachedRange): string | undefined =>
  end === '' ? `${key}\0` : end === '\0' ? undefined : end

/** Whether two ranges have a key in common. */
export function overlaps(one: CachedRange, other: CachedRange): boolean {
  const oneEnd = endOf(one)
  const otherEnd = endOf(other)
  return (
    (otherEnd === undefined || one.key < otherEnd) && (oneEnd === undefined || other.key < oneEnd)
  )
}

type Cached =
  | Readonly<{ kind: 'hit'; response: Uint8Array }>
  | Readonly<{ kind: 'compacted' }>
  | Readonly<{ kind: 'miss' }>

/**
 * LRU cache of responses to serializable ranges. A write through the proxy invalidates the
 * responses that it affects. Other writes, lease expiries and compactions go unnoticed, so every
 * response expires after a second.
 */
export class RangeCache {
  /** In LRU order. */
  readonly #entries = new Map<string, Entry & Pick<RequestStamp, 'expiresAtMs'>>()
  /** Single-key requests without a revision, by key. Most writes affect only these. */
  readonly #byKey = new Map<string, Set<string>>()
  /** Multi-key requests without a revision. */
  readonly #ranges = new Set<string>()
  #bytes = 0
  #compactedRevision = 0
  #generation = 0
  readonly #nowMs: () => number

  /** `nowMs` is a monotonic clock. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  get size(): number {
    return this.#entries.size
  }

  /** Call this before a range is requested, and pass the result to `add`. */
  stamp(): RequestStamp {
    return { generation: this.#generation, expiresAtMs: this.#nowMs() + AGE_MS_MAX }
  }

  get(request: string, revision: number): Cached {
    if (revision > 0 && revision < this.#compactedRevision) {
      this.#remove(request)
      return { kind: 'compacted' }
    }
    const entry = this.#entries.get(request)
    if (entry === undefined || entry.expiresAtMs <= this.#nowMs()) {
      this.#remove(request)
      return { kind: 'miss' }
    }
    this.#entries.delete(request)
    this.#entries.set(request, entry)
    return { kind: 'hit', response: entry.response }
  }

  add(request: string, entry: Entry, { generation, expiresAtMs }: RequestStamp): void {
    if (entry.revision === 0 && generation !== this.#generation) return
    if (entry.revision > 0 && entry.revision < this.#compactedRevision) return
    const bytes = request.length + entry.response.length
    if (bytes > ENTRY_BYTES_MAX) return
    this.#remove(request)
    this.#entries.set(request, { ...entry, expiresAtMs, response: ownedBytes(entry.response) })
    this.#bytes += bytes
    if (entry.revision === 0) this.#index(request, entry)
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size <= ENTRIES_MAX && this.#bytes <= BYTES_MAX) break
      this.#remove(oldest)
    }
  }

  /** Drops the responses that a write to this range affects. */
  invalidate(range: CachedRange): void {
    this.#generation += 1
    const isOne = range.end === ''
    if (isOne) for (const request of [...(this.#byKey.get(range.key) ?? [])]) this.#remove(request)
    else {
      for (const [key, requests] of [...this.#byKey])
        if (overlaps(range, { key, end: '' })) for (const one of [...requests]) this.#remove(one)
    }
    for (const request of [...this.#ranges]) {
      const entry = this.#entries.get(request)
      if (entry !== undefined && overlaps(range, entry)) this.#remove(request)
    }
  }

  compact(revision: number): void {
    this.#compactedRevision = Math.max(this.#compactedRevision, revision)
  }

  #index(request: string, { key, end }: Entry): void {
    if (end !== '') {
      this.#ranges.add(request)
      return
    }
    const requests = this.#byKey.get(key)
    if (requests === undefined) this.#byKey.set(key, new Set([request]))
    else requests.add(request)
  }

  #remove(request: string): void {
    const entry = this.#entries.get(request)
    if (entry === undefined) return
    this.#entries.delete(request)
    this.#ranges.delete(request)
    this.#bytes -= request.length + entry.response.length
    const requests = this.#byKey.get(entry.key)
    requests?.delete(request)
    if (requests?.size === 0) this.#byKey.delete(entry.key)
  }
}
