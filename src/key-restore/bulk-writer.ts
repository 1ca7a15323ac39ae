import { bytesFromLatin1 } from '../base/bytes/latin1.js'
import { failureText } from '../base/failure-text.js'
import { keyListText } from '../base/format/key-name.js'
import { keyText } from '../base/format/key-text.js'
import type { FailureKind } from './key-store.js'
import { exceedsRate, retryThrottled } from './throttling.js'

/** etcd's default limit of operations per transaction. */
const COUNT_MAX = 128
/** Below the default request limits of etcd (1.5 MiB) and of nginx (1 MiB). */
const BYTES_MAX = 512 * 1024
/** `writeAtOnce` does not try more than this. etcd recommends requests of at most 10 MiB. */
const AT_ONCE_COUNT_MAX = 32_768
const AT_ONCE_BYTES_MAX = 10 * 1024 * 1024
/** A key may be too large because of its name. */
const NAME_LENGTH_MAX = 200

/** Commits items, which are writes to distinct keys. A `KeyStore` is such a target. */
export interface BulkTarget<Item> {
  /** The most transactions in flight. With 1, the items are written in order. */
  readonly concurrency: number
  /**
   * Applies all items in one transaction, and returns its revision; undefined = a condition failed,
   * and nothing was applied.
   */
  commit(items: readonly Item[]): Promise<number | undefined>
  /** The approximate size of an item in a request. */
  bytesOf(item: Item): number
  kindOf(error: unknown): FailureKind
  /** The backoff after a throttled write. */
  sleep(delayMs: number): Promise<void>
}

type Batches<Item> = readonly (readonly Item[])[]

export interface BulkOptions<Item> {
  /** The most items per transaction, until the member asks for fewer. Default: 128. */
  readonly countMax?: number | undefined
  /** Stops before the next transaction. Those in flight complete, so the counts stay exact. */
  readonly signal?: AbortSignal | undefined
  readonly onWritten?: (items: readonly Item[], revision: number) => void
  /** Returns the items to send again after a failed condition. Default: fail, and name the keys. */
  readonly onConflict?: (items: readonly Item[]) => Promise<readonly Item[]>
  /** Skips an item that exceeds a size limit by itself. Default: fail, and name the key. */
  readonly onTooLarge?: (item: Item) => void
  /** Returns what to send instead of items that were certainly not applied. Default: fail. */
  readonly onRejected?: (items: readonly Item[], error: unknown) => Batches<Item>
}

/**
 * Writes many keys in few transactions. Members do not publish `--max-txn-ops` and
 * `--max-request-bytes`, so the writer halves its own limit whenever a transaction exceeds one.
 */
export class BulkWriter<Item extends Readonly<{ key: string }>> {
  readonly #target: BulkTarget<Item>
  readonly #options: BulkOptions<Item>
  #countMax: number
  #bytesMax = BYTES_MAX
  #written = 0
  readonly #inDoubt: Item[] = []

  constructor(target: BulkTarget<Item>, options: BulkOptions<Item> = {}) {
    this.#target = target
    this.#options = options
    this.#countMax = options.countMax ?? COUNT_MAX
  }

  /** The number of items that were certainly applied. */
  get written(): number {
    return this.#written
  }

  /** The items that may or may not have been applied. A write that leaves any has rejected. */
  get inDoubt(): readonly Item[] {
    return this.#inDoubt
  }

  /** Writes the items of all chunks. Even if it rejects, no transaction is in flight afterwards. */
  async write(chunks: AsyncIterable<readonly Item[]> | Batches<Item>): Promise<void> {
    const inFlight = new Set<Promise<unknown>>()
    const errors: unknown[] = []
    try {
      for await (const batch of this.#batchesOf(chunks)) {
        while (inFlight.size >= this.#target.concurrency) await Promise.race(inFlight)
        if (errors.length > 0) break
        const sent: Promise<unknown> = this.#commit(batch)
          .catch((error: unknown) => errors.push(error))
          .finally(() => inFlight.delete(sent))
        inFlight.add(sent)
      }
    } finally {
      await Promise.all(inFlight)
    }
    if (errors.length > 0) throw errors[0]
  }

  /**
   * Writes the items in one transaction if the member accepts that, and otherwise like `write`.
   * The items for which `isLast` holds are then sent only after all others have been written.
   */
  async writeAtOnce(items: readonly Item[], isLast = (_item: Item) => false): Promise<void> {
    const mayFit = items.length <= AT_ONCE_COUNT_MAX && this.#bytesOf(items) <= AT_ONCE_BYTES_MAX
    // A tenant's rate limit admits a transaction of any size after a delay.
    const rest = mayFit && items.length > 0 ? (await this.#send(items, 1)).flat() : items
    if (rest.length === 0) return
    await this.write([rest.filter((item) => !isLast(item))])
    await this.write([rest.filter(isLast)])
  }

  async *#batchesOf(
    chunks: AsyncIterable<readonly Item[]> | Batches<Item>,
  ): AsyncGenerator<readonly Item[], void, void> {
    let [batch, bytes]: [Item[], number] = [[], 0]
    for await (const chunk of chunks) {
      for (const item of chunk) {
        const more = this.#target.bytesOf(item)
        if (batch.length > 0 && (batch.length >= this.#countMax || bytes + more > this.#bytesMax)) {
          yield batch
          batch = []
          bytes = 0
        }
        batch.push(item)
        bytes += more
      }
    }
    if (batch.length > 0) yield batch
  }

  /** The limits may have been lowered since the items were batched. */
  async #commit(items: readonly Item[]): Promise<void> {
    for await (const batch of this.#batchesOf([items]))
      for (const rest of await this.#send(batch, batch.length)) await this.#commit(rest)
  }

  /** Sends one transaction, and returns what is still to be written. */
  async #send(items: readonly Item[], writeCount: number): Promise<Batches<Item>> {
    const { signal, onWritten, onConflict = failOnConflict } = this.#options
    signal?.throwIfAborted()
    const throttle = { writeCount, sleep: this.#target.sleep, signal }
    let revision: number | undefined
    try {
      revision = await retryThrottled(() => this.#target.commit(items), throttle)
    } catch (error) {
      return this.#afterFailure(items, error)
    }
    if (revision === undefined) return [await onConflict(items)]
    this.#written += items.length
    onWritten?.(items, revision)
    return []
  }

  #afterFailure(items: readonly Item[], error: unknown): Batches<Item> {
    const { onTooLarge, onRejected } = this.#options
    const kind = this.#target.kindOf(error)
    const [first, second] = items
    if (kind === 'unknown') {
      this.#inDoubt.push(...items)
      throw error
    }
    if (second !== undefined && (kind === 'too-many' || exceedsRate(error, items.length))) {
      this.#countMax = Math.min(this.#countMax, Math.ceil(items.length / 2))
      return [items]
    }
    if (kind !== 'too-large' || first === undefined) {
      if (onRejected === undefined) throw error
      return onRejected(items, error)
    }
    if (second !== undefined) {
      this.#bytesMax = Math.min(this.#bytesMax, this.#bytesOf(items) / 2)
      return [items]
    }
    if (onTooLarge === undefined) {
      const limits = "the member's --max-request-bytes, or for a proxy"
      const name = keyText(bytesFromLatin1(first.key), NAME_LENGTH_MAX)
      const problem = `${name} is too large for ${limits}: ${failureText(error)}`
      throw new Error(problem, { cause: error })
    }
    onTooLarge(first)
    return []
  }

  #bytesOf(items: readonly Item[]): number {
    return items.reduce((sum, item) => sum + this.#target.bytesOf(item), 0)
  }
}

function failOnConflict(items: readonly Readonly<{ key: string }>[]): never {
  const keys = keyListText(items.map(({ key }) => key))
  throw new Error(`Another client has changed one of these keys: ${keys}.`)
}
