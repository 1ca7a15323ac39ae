import { type ByteString, fromBase64, toBase64 } from '../../../src/base/bytes/byte-string.js'
import { countOf } from '../../../src/base/format/count-text.js'
import type { ImportEntry } from '../../../src/key-restore/files/import-file.js'
import { kindOfRejection } from '../../../src/key-restore/key-store.js'
import { type GuardedChange, operationOf } from '../guarded-writer.js'
import { KeyReader } from '../key-reader.js'
import type { Calls } from '../lost-response.js'
import { CallFailure } from '../member-client.js'
import { type BulkOptions, bytesOf, writeSteps } from './write-steps.js'

/**
 * etcd's default limit is 128 operations per transaction, and the response holds all the values.
 */
const KEYS_PER_REQUEST = 50
/** Maximum number of changes in the preview. */
const SHOWN_MAX = 100
/** The preview assumes that a change of this size fits into a request. */
const SMALL_BYTES_MAX = 4096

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
  /** The keys that are left out, because the member would reject a request of their size. */
  readonly tooLarge: readonly ByteString[]
  readonly shown: readonly ShownChange[]
  readonly changes: readonly GuardedChange[]
}

type PlanOptions = Omit<BulkOptions, 'calls'> & Readonly<{ calls: Calls }>

/** Compares the keys of a file with those of the cluster. */
export async function planImport(
  entries: readonly ImportEntry[],
  options: PlanOptions,
): Promise<ImportPlan> {
  const reader = new KeyReader(options)
  const fits = sizeCheck(options)
  const shown: ShownChange[] = []
  const changes: GuardedChange[] = []
  const tooLarge: ByteString[] = []
  let [created, same] = [0, 0]
  for (let at = 0; at < entries.length; at += KEYS_PER_REQUEST) {
    const part = entries.slice(at, at + KEYS_PER_REQUEST)
    if (part.some(({ key }) => key === '')) {
      throw new Error('A key would get an empty name. Enter another new prefix.')
    }
    const current = await reader.getAll(part.map(({ key }) => key))
    for (const [index, { key, value }] of part.entries()) {
      const now = current[index]
      const before = now === undefined ? undefined : fromBase64(now.value)
      const change = { key, value, seenRevision: now?.mod_revision ?? '0' }
      if (before === value) same++
      else if (!(await fits(change))) tooLarge.push(key)
      else {
        if (before === undefined) created++
        if (shown.length < SHOWN_MAX) shown.push({ key, before, after: value })
        changes.push(change)
      }
    }
    options.onProgress(at + part.length)
  }
  return { created, changed: changes.length - created, same, tooLarge, shown, changes }
}

/**
 * Tells whether the member, and any proxy before it, accept a change of this size. They do not
 * publish their limits, so a new largest size is tried with zeros, under a condition that is false.
 * Twice that size is tried first, which covers the next sizes too.
 */
function sizeCheck({ calls, signal }: PlanOptions): (change: GuardedChange) => Promise<boolean> {
  let [acceptedBytes, rejectedBytes] = [SMALL_BYTES_MAX, Number.POSITIVE_INFINITY]
  return async (change) => {
    const bytes = bytesOf(change)
    while (bytes > acceptedBytes && bytes < rejectedBytes) {
      const tried = 2 * bytes < rejectedBytes ? 2 * bytes : bytes
      const compare = [
        { target: 'MOD', result: 'LESS', mod_revision: '-1', key: toBase64(change.key) },
      ]
      const value = '\0'.repeat(tried - 2 * change.key.length)
      try {
        await calls.call(
          'kv/txn',
          { compare, success: [operationOf({ ...change, value })] },
          signal,
        )
        acceptedBytes = tried
      } catch (error) {
        if (!(error instanceof CallFailure)) throw error
        // The import itself reports any other rejection, such as a missing permission.
        if (!isTooLarge(error)) return true
        rejectedBytes = tried
      }
    }
    return bytes <= acceptedBytes
  }
}

const isTooLarge = ({ message }: CallFailure): boolean =>
  kindOfRejection(message) === 'too-large' || /\b413\b|too large/i.test(message)

/**
 * Applies the plan in transactions of bounded size. If a key has changed since the plan was made,
 * its transaction writes nothing and the import stops. The error says how many keys were written.
 */
export async function runImport(
  { changes }: Pick<ImportPlan, 'changes'>,
  options: BulkOptions,
): Promise<void> {
  const describe = (): string => `of ${countOf(changes.length, 'key')} were written`
  const { failure } = await writeSteps([changes], { ...options, describe })
  if (failure !== undefined) throw failure
}
