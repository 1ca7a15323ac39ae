import { countOf, countText } from '../../../src/base/format/count-text.js'
import { keyListText } from '../../../src/base/format/key-name.js'
import { type GuardedChange, GuardedWriter } from '../guarded-writer.js'
import { type RepeatingCalls, UnknownOutcome } from '../lost-response.js'

/** etcd's default limits are 128 operations per transaction and 1.5 MiB per request. */
const OPERATIONS_MAX = 100
/** A larger change has a transaction of its own. */
export const BATCH_BYTES_MAX = 512 * 1024

export interface BulkOptions {
  readonly calls: RepeatingCalls
  /** Stops the work before the next transaction. One in flight completes, so counts stay exact. */
  readonly signal: AbortSignal
  readonly onProgress: (done: number) => void
}

/** The key is sent twice: in the comparison, and in the operation. */
export const bytesOf = ({ key, value = '' }: GuardedChange): number => 2 * key.length + value.length

/** Batches conditional writes to many keys into transactions within etcd's size limits. */
export class GuardedChanges {
  readonly #options: BulkOptions
  readonly #writer: GuardedWriter
  #pending: GuardedChange[] = []
  #pendingBytes = 0
  #pendingCount = 0
  #done = 0
  #lastDone: GuardedChange | undefined
  #isInDoubt = false

  constructor(options: BulkOptions) {
    this.#options = options
    this.#writer = new GuardedWriter(options.calls)
  }

  /** The number of calls of `add` whose changes have been committed. */
  get done(): number {
    return this.#done
  }

  /** Like `done`, but includes the changes with an unknown outcome. */
  get possiblyDone(): number {
    return this.#done + (this.#isInDoubt ? this.#pendingCount : 0)
  }

  get lastDone(): GuardedChange | undefined {
    return this.#lastDone
  }

  /** Adds the progress to an error. `what` follows the count: `of 9 keys were written`. */
  failure(error: unknown, what: string): Error {
    const cause = error instanceof UnknownOutcome ? error.cause : error
    const reason = cause instanceof Error ? cause.message : String(cause)
    const doubt = this.#isInDoubt
      ? ` The outcome for the next ${countOf(this.#pendingCount, 'key')} is unknown.`
      : ''
    return new Error(`${countText(this.#done)} ${what}.${doubt} Cause: ${reason}`, { cause })
  }

  /** Changes passed in one call are committed in the same transaction, and count as one key. */
  async add(...changes: readonly GuardedChange[]): Promise<void> {
    const bytes = changes.reduce((sum, change) => sum + bytesOf(change), 0)
    const isFull =
      this.#pending.length + changes.length > OPERATIONS_MAX ||
      this.#pendingBytes + bytes > BATCH_BYTES_MAX
    if (isFull) await this.flush()
    this.#pending.push(...changes)
    this.#pendingBytes += bytes
    this.#pendingCount++
  }

  /**
   * Rejects if a key has changed since it was read. None of the pending changes is then applied.
   */
  async flush(): Promise<void> {
    if (this.#pending.length === 0) return
    this.#options.signal.throwIfAborted()
    const keys = (): string => keyListText(this.#pending.map(({ key }) => key))
    const revision = await this.#writer.commit(this.#pending).catch((error: unknown) => {
      this.#isInDoubt = error instanceof UnknownOutcome
      if (this.#isInDoubt || !(error instanceof Error)) throw error
      throw new Error(`${error.message} (while writing ${keys()})`, { cause: error })
    })
    if (revision === undefined) {
      throw new Error(`Another client has changed one of these keys: ${keys()}.`)
    }
    this.#done += this.#pendingCount
    this.#lastDone = this.#pending.at(-1)
    this.#pending = []
    this.#pendingBytes = 0
    this.#pendingCount = 0
    this.#options.onProgress(this.#done)
  }
}
