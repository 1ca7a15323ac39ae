import { type ByteString, fromBase64, toBase64 } from '../data/byte-string.js'
import type { ImportEntry } from '../data/files/import-file.js'
import { countOf } from '../data/format-numbers.js'
import { type GuardedChange, GuardedChanges } from './guarded-changes.js'
import type { MemberClient } from './member-client.js'
import type { TxnResponse } from './messages.js'

/**
 * etcd's default limit is 128 operations per transaction, and the response holds all the values.
 */
const KEYS_PER_REQUEST = 50
/** Maximum number of changes in the preview. */
const SHOWN_MAX = 100

/** A key to be written, with its current and its new value. */
export interface ShownChange {
  readonly key: ByteString
  /** Undefined = the key is new. */
  readonly before: ByteString | undefined
  readonly after: ByteString
}

/** What an import would do. */
export interface ImportPlan {
  readonly created: number
  readonly changed: number
  readonly same: number
  readonly shown: readonly ShownChange[]
  readonly changes: readonly GuardedChange[]
}

export interface ImportOptions {
  readonly calls: MemberClient
  readonly signal: AbortSignal
  readonly onProgress: (done: number) => void
}

/** Compares the keys of a file with those of the cluster. */
export async function planImport(
  entries: readonly ImportEntry[],
  { calls, signal, onProgress }: ImportOptions,
): Promise<ImportPlan> {
  const shown: ShownChange[] = []
  const changes: GuardedChange[] = []
  let [created, same] = [0, 0]
  for (let at = 0; at < entries.length; at += KEYS_PER_REQUEST) {
    const part = entries.slice(at, at + KEYS_PER_REQUEST)
    const success = part.map(({ key }) => ({ request_range: { key: toBase64(key) } }))
    const { responses = [] } = await calls.call<TxnResponse>('kv/txn', { success }, signal)
    for (const [index, { key, value }] of part.entries()) {
      const now = responses[index]?.response_range?.kvs?.[0]
      const before = now === undefined ? undefined : fromBase64(now.value)
      if (before === value) {
        same++
        continue
      }
      if (before === undefined) created++
      if (shown.length < SHOWN_MAX) shown.push({ key, before, after: value })
      changes.push({ key, value, seenRevision: now?.mod_revision ?? '0' })
    }
    onProgress(at + part.length)
  }
  return { created, changed: changes.length - created, same, shown, changes }
}

/**
 * Applies the plan in transactions of bounded size. If a key has changed since the plan was made,
 * its transaction writes nothing and the import stops. The error says how many keys were written.
 */
export async function runImport(
  { changes }: Pick<ImportPlan, 'changes'>,
  { calls, signal, onProgress }: ImportOptions,
): Promise<void> {
  const writer = new GuardedChanges(calls)
  try {
    for (const change of changes) {
      signal.throwIfAborted()
      await writer.add(change)
      onProgress(writer.done)
    }
    await writer.flush()
    onProgress(writer.done)
  } catch (error) {
    if (signal.aborted) throw error
    throw writer.failure(error, `of ${countOf(changes.length, 'key')} were written`)
  }
}
