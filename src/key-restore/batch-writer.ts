import { type ConditionalWrite, type FailureKind, type KeyStore, NO_LEASE } from './key-store.js'
import type { LeaseCache } from './lease-cache.js'
import { isAsWanted, outcomeOf, type RestorePlan } from './plan.js'
import type { Tally } from './report.js'
import { exceedsRate, retryThrottled } from './throttling.js'

/** etcd's default limits are 128 operations per transaction and 1.5 MiB per request. */
const OPERATIONS_MAX = 128
const BYTES_MAX = 512 * 1024
/** How often a transaction is sent although none of its conditions is found to be false. */
const ATTEMPTS_MAX = 8

type Batch = readonly ConditionalWrite[]

/** The key is sent twice: in the comparison, and in the operation. */
const bytesOf = ({ key, wanted }: ConditionalWrite): number =>
  2 * key.length + (wanted?.value.length ?? 0)

/** Commits writes in concurrent transactions, and finds the outcome of each key. */
export class BatchWriter {
  readonly #store: KeyStore
  readonly #revertsChanged: boolean
  readonly #leases: LeaseCache
  readonly #tally: Tally
  readonly #signal: AbortSignal | undefined
  readonly #inFlight = new Set<Promise<void>>()
  #batch: ConditionalWrite[] = []
  #batchBytes = 0
  #failure: { readonly error: unknown } | undefined

  constructor(
    plan: RestorePlan,
    leases: LeaseCache,
    tally: Tally,
    signal: AbortSignal | undefined,
  ) {
    this.#store = plan.store
    this.#revertsChanged = plan.revertsChanged
    this.#leases = leases
    this.#tally = tally
    this.#signal = signal
  }

  /** Resolves when there is capacity for more. Rejects once a transaction has failed. */
  async add(writes: Batch): Promise<void> {
    for (const write of writes) {
      const bytes = bytesOf(write)
      if (this.#batch.length === OPERATIONS_MAX || this.#batchBytes + bytes > BYTES_MAX)
        await this.#send()
      this.#batch.push(write)
      this.#batchBytes += bytes
    }
  }

  /** Commits the rest, and waits for all transactions. */
  async finish(): Promise<void> {
    await this.#send()
    await this.settle()
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Waits for the transactions in flight. They are never cancelled, so the report stays exact. */
  async settle(): Promise<void> {
    await Promise.all(this.#inFlight)
  }

  async #send(): Promise<void> {
    if (this.#batch.length === 0) return
    while (this.#inFlight.size >= this.#store.concurrency) await Promise.race(this.#inFlight)
    if (this.#failure !== undefined) throw this.#failure.error
    this.#signal?.throwIfAborted()
    const sent: Promise<void> = this.#commit(this.#batch)
      .catch((error: unknown) => {
        this.#failure ??= { error }
      })
      .finally(() => this.#inFlight.delete(sent))
    this.#inFlight.add(sent)
    this.#batch = []
    this.#batchBytes = 0
  }

  /** Each repetition has fewer writes, or uses up an attempt. */
  async #commit(batch: Batch, attempt = 1): Promise<void> {
    const writes = this.#leases.withoutExpired(batch, this.#tally)
    if (writes.length === 0) return
    let isApplied: boolean
    try {
      const options = { writeCount: writes.length, sleep: this.#store.sleep, signal: this.#signal }
      isApplied = await retryThrottled(() => this.#store.commit(writes), options)
    } catch (error) {
      return this.#isolate(writes, error)
    }
    if (isApplied) {
      for (const write of writes) this.#tally.add(outcomeOf(write), write.key)
      return
    }
    const rest = await this.#stillNeeded(writes)
    if (rest.length < writes.length) return this.#commit(rest, attempt)
    // Another client created a key and deleted it again.
    if (attempt < ATTEMPTS_MAX) return this.#commit(rest, attempt + 1)
    for (const { key } of rest) this.#tally.add('conflict', key)
  }

  /** Halves a rejected transaction until it fits the member's limits, or one key is to blame. */
  async #isolate(writes: Batch, error: unknown): Promise<void> {
    const kind = exceedsRate(error, writes.length) ? 'too-large' : this.#store.kindOf(error)
    if (kind === 'unknown') this.#tally.addInDoubt(writes.length)
    if (!isCausedByKey(kind, writes)) throw error
    const [only] = writes
    if (only === undefined || writes.length > 1) {
      for (const half of halvesOf(writes)) await this.#commit(half)
    } else if (kind === 'lease-not-found') {
      this.#leases.markExpired(only.wanted?.lease ?? NO_LEASE)
      this.#tally.add('leaseExpired', only.key)
    } else this.#tally.add(kind === 'denied' ? 'denied' : 'tooLarge', only.key)
  }

  /**
   * Reads the keys of a transaction whose condition failed, and returns the writes that can still
   * apply. A key that is already as wanted counts as written: the response to an earlier attempt
   * may have been lost.
   */
  async #stillNeeded(writes: Batch): Promise<Batch> {
    let entries: Awaited<ReturnType<KeyStore['get']>>
    try {
      entries = await this.#store.get(writes.map(({ key }) => key))
    } catch (error) {
      if (writes.length === 1 || this.#store.kindOf(error) !== 'too-large') {
        this.#tally.addInDoubt(writes.length)
        throw error
      }
      const [first, second] = halvesOf(writes)
      return [...(await this.#stillNeeded(first)), ...(await this.#stillNeeded(second))]
    }
    return writes.filter((write, index) => {
      const entry = entries[index]
      if ((entry?.modRevision ?? 0) === write.seenRevision) return true
      const isKept = write.seenRevision === 0 && !this.#revertsChanged
      const otherwise = isKept ? 'keptChanged' : 'conflict'
      this.#tally.add(isAsWanted(entry, write.wanted) ? outcomeOf(write) : otherwise, write.key)
      return false
    })
  }
}

/** A put with a lease needs write permission for all keys of that lease, also outside the range. */
function isCausedByKey(kind: FailureKind, writes: Batch): boolean {
  if (kind === 'too-large') return true
  if (kind !== 'lease-not-found' && kind !== 'denied') return false
  return writes.some(({ wanted }) => wanted !== undefined && wanted.lease !== NO_LEASE)
}

function halvesOf(writes: Batch): readonly [Batch, Batch] {
  const middle = Math.ceil(writes.length / 2)
  return [writes.slice(0, middle), writes.slice(middle)]
}
