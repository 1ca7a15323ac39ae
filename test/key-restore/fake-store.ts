import {
  bytesOfWrite,
  type ConditionalWrite,
  type StoredEntry as Entry,
  type FailureKind,
  isInRange,
  type KeyStore,
  kindOfRejection,
  type RangeQuery,
} from '../../src/key-restore/key-store.js'
import type { RevisionSpan } from '../../src/key-restore/undo.js'

export const NO_RESPONSE = 'no response'

/** A cluster in memory, with all revisions, leases and etcd's limits. */
export class FakeStore implements KeyStore {
  readonly concurrency = 3
  readonly bytesOf = bytesOfWrite
  readonly sleep = async (): Promise<void> => undefined
  /** The versions of each key, oldest first; undefined = deleted. */
  readonly #history = new Map<string, (readonly [number, Entry | undefined])[]>()
  revision = 1
  compactedRevision = 0
  operationsMax = 128
  bytesMax = 1536 * 1024
  readonly expiredLeases = new Set<bigint>()
  /** Leases that have a key which the user may not write. */
  readonly foreignLeases = new Set<bigint>()
  /** These run around each transaction that writes, and may throw. */
  beforeCommit: () => void = () => undefined
  afterCommit: () => void = () => undefined

  /** Undefined deletes the key. */
  set(key: string, value: string | undefined, lease = 0n): void {
    this.#apply([{ key, seenRevision: 0, wanted: value === undefined ? value : { value, lease } }])
  }

  all(): Record<string, string> {
    return Object.fromEntries(this.#entries(this.revision).map(({ key, value }) => [key, value]))
  }

  entry(key: string, revision = this.revision): Entry | undefined {
    return this.#history.get(key)?.findLast(([written]) => written <= revision)?.[1]
  }

  /** The puts and deletions of a span of revisions, as a watch has them. */
  async *events({ first, last }: RevisionSpan) {
    yield [...this.#history]
      .flatMap(([key, versions]) => versions.map(([revision]) => ({ key, revision })))
      .filter(({ revision }) => revision >= first && revision <= last)
      .sort((left, right) => left.revision - right.revision)
  }

  async range({ range, limit, revision = this.revision }: RangeQuery) {
    if (revision < this.compactedRevision) throw new Error('required revision has been compacted')
    const found = this.#entries(revision).filter(({ key }) => isInRange(key, range))
    const entries = found.slice(0, limit)
    this.#checkSize(
      entries.map(({ value }) => value),
      4 * this.bytesMax,
    )
    return { entries, remaining: found.length, revision: this.revision }
  }

  async get(keys: readonly string[]) {
    return keys.map((key) => this.entry(key))
  }

  async commit(writes: readonly ConditionalWrite[]): Promise<number | undefined> {
    this.beforeCommit()
    if (writes.length > this.operationsMax) throw new Error('too many operations in txn request')
    this.#checkSize(
      writes.map(({ wanted }) => wanted?.value ?? ''),
      this.bytesMax,
    )
    const leases = writes.map(({ wanted }) => wanted?.lease ?? 0n)
    if (leases.some((lease) => this.foreignLeases.has(lease))) throw new Error('permission denied')
    if (
      writes.some(({ key, seenRevision }) => (this.entry(key)?.modRevision ?? 0) !== seenRevision)
    )
      return undefined
    if (leases.some((lease) => this.expiredLeases.has(lease)))
      throw new Error('requested lease not found')
    this.#apply(writes)
    const { revision } = this
    this.afterCommit()
    return revision
  }

  async isLeaseAlive(lease: bigint): Promise<boolean> {
    return !this.expiredLeases.has(lease)
  }

  kindOf(error: unknown): FailureKind {
    const { message } = error as Error
    return message === NO_RESPONSE ? 'unknown' : kindOfRejection(message)
  }

  #checkSize(values: readonly string[], bytesMax: number): void {
    if (values.reduce((sum, { length }) => sum + length, 0) > bytesMax)
      throw new Error('request is too large')
  }

  #entries(revision: number): Entry[] {
    return [...this.#history.keys()].sort().flatMap((key) => this.entry(key, revision) ?? [])
  }

  #apply(writes: readonly ConditionalWrite[]): void {
    const modRevision = ++this.revision
    for (const { key, wanted } of writes) {
      const { createRevision = modRevision, version = 0 } = this.entry(key) ?? {}
      const numbers = { createRevision, modRevision, version: version + 1 }
      const entry = wanted && { key, value: wanted.value, lease: wanted.lease, ...numbers }
      this.#history.set(key, [...(this.#history.get(key) ?? []), [modRevision, entry]])
    }
  }
}
