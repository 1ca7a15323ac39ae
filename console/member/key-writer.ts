import { type ByteString, fromBase64, toBase64 } from '../../src/base/bytes/byte-string.js'
import { GuardedWriter } from './guarded-writer.js'
import { KeyReader } from './key-reader.js'
import {
  type Calls,
  FOREGROUND_TIMEOUT_MS,
  isLost,
  RepeatingCalls,
  UnknownOutcome,
} from './lost-response.js'
import type { KeyValue, TxnResponse } from './messages.js'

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
  readonly #calls: Calls

  /** After `signal` has aborted, no write is repeated. */
  constructor(calls: Calls, signal?: AbortSignal) {
    const repeating = new RepeatingCalls(calls, { signal, timeoutMs: FOREGROUND_TIMEOUT_MS })
    this.#calls = repeating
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

  /** Like `delete`, whatever the key's version is by now. False = it was deleted and created again. */
  async deleteAnyVersion(key: ByteString, create_revision: string): Promise<boolean> {
    const compare = [{ target: 'CREATE', result: 'EQUAL', key: toBase64(key), create_revision }]
    const success = [{ request_delete_range: { key: toBase64(key) } }]
    try {
      const { succeeded } = await this.#calls.call<TxnResponse>('kv/txn', { compare, success })
      return succeeded === true || (await this.#reader.get(key)) === undefined
    } catch (error) {
      throw isLost(error) ? new UnknownOutcome(error) : error
    }
  }
}
