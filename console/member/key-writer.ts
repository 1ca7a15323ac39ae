import { type ByteString, fromBase64 } from '../../src/base/bytes/byte-string.js'
import { GuardedWriter } from './guarded-writer.js'
import { KeyReader } from './key-reader.js'
import { type Calls, FOREGROUND_TIMEOUT_MS, RepeatingCalls } from './lost-response.js'
import type { KeyValue } from './messages.js'

/** The outcome of a write that applies only if the key is unchanged since it was read. */
export type WriteOutcome =
  | Readonly<{ kind: 'written'; revision: string }>
  /** `now` is the key's current state; undefined = it does not exist. */
  | Readonly<{ kind: 'changed'; now: KeyValue | undefined }>

/**
 * Writes single keys with compare-and-swap on their revision. A write that is repeated with the
 * same writer after `UnknownOutcome` recognizes its first attempt.
 */
export class KeyWriter {
  readonly #writer: GuardedWriter
  readonly #reader: KeyReader

  /** After `signal` has aborted, no write is repeated. */
  constructor(calls: Calls, signal?: AbortSignal) {
    const repeating = new RepeatingCalls(calls, { signal, timeoutMs: FOREGROUND_TIMEOUT_MS })
    this.#writer = new GuardedWriter(repeating)
    this.#reader = new KeyReader({ calls: repeating })
  }

  /** `seenRevision` is the key's mod_revision when it was read; 0 = it did not exist. */
  async put(
    key: ByteString,
    change: Readonly<{ value: ByteString; seenRevision: string; lease?: string }>,
  ): Promise<WriteOutcome> {
    const revision = await this.#writer.commit([{ key, ...change }])
    if (revision !== undefined) return { kind: 'written', revision }
    const now = await this.#reader.get(key)
    // A draft outlives its editor, and with it the writer that has lost a response.
    const isSaved =
      now !== undefined && change.seenRevision !== '0' && fromBase64(now.value) === change.value
    return isSaved ? { kind: 'written', revision: now.mod_revision } : { kind: 'changed', now }
  }

  /** Returns whether the key is gone; false = it has changed. */
  async delete(key: ByteString, seenRevision: string): Promise<boolean> {
    const revision = await this.#writer.commit([{ key, seenRevision }])
    return revision !== undefined || (await this.#reader.get(key)) === undefined
  }
}
