/** Copies or moves all keys with a prefix. */
import { type ByteString, fromBase64, toBase64 } from '../data/byte-string.js'
import { countOf, countText } from '../data/format-numbers.js'
import { keyListText, nameOfKey } from '../data/keys/key-name.js'
import { GuardedChanges } from './guarded-changes.js'
import { type PrefixScope, scanKeys } from './key-scan.js'
import type { TxnResponse } from './messages.js'

/** etcd's default limit is 128 operations per transaction. */
const CHECKS_PER_REQUEST = 100

interface CopyOptions extends PrefixScope {
  readonly target: ByteString
  /** Deletes the source keys. Moved keys keep their leases; copies have none. */
  readonly isMove: boolean
}

/**
 * Copies keys to another prefix and returns their number. Rejects before the first write if a
 * target key exists. If it stops halfway, the error says which keys were copied or moved.
 */
export async function copyPrefix(options: CopyOptions): Promise<number> {
  const { calls, signal, prefix, target, isMove } = options
  if (target === prefix) throw new Error('The keys already have this prefix.')
  const { revision, total } = await checkTargets(options)
  const changes = new GuardedChanges(calls)
  try {
    for await (const { keys } of scanKeys({ calls, signal, prefix, revision })) {
      for (const { key: encoded, value, lease, mod_revision } of keys) {
        const key = fromBase64(encoded)
        const copy = { key: targetOf(key, options), value: fromBase64(value), seenRevision: '0' }
        if (isMove) await changes.add({ key, seenRevision: mod_revision }, { ...copy, lease })
        else await changes.add(copy)
      }
    }
    await changes.flush()
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw new Error(`${progressText(options, changes, total)} Cause: ${reason}`, { cause: error })
  }
  return total
}

const targetOf = (key: ByteString, { prefix, target }: CopyOptions): ByteString =>
  target + key.slice(prefix.length)

const verbOf = ({ isMove }: CopyOptions): string => (isMove ? 'moved' : 'copied')

/** Rejects if any target key exists. Returns the number of source keys and their revision. */
async function checkTargets(options: CopyOptions): Promise<{ revision: string; total: number }> {
  const { calls, signal, prefix } = options
  const conflicts: ByteString[] = []
  let [revision, total] = ['0', 0]
  for await (const page of scanKeys({ calls, signal, prefix, isKeysOnly: true })) {
    revision = page.revision
    total += page.keys.length
    const targets = page.keys.map(({ key }) => targetOf(fromBase64(key), options))
    for (let at = 0; at < targets.length; at += CHECKS_PER_REQUEST) {
      const success = targets
        .slice(at, at + CHECKS_PER_REQUEST)
        .map((key) => ({ request_range: { key: toBase64(key), keys_only: true } }))
      const { responses = [] } = await calls.call<TxnResponse>('kv/txn', { success }, signal)
      const existing = responses.flatMap(({ response_range }) => response_range?.kvs ?? [])
      conflicts.push(...existing.map(({ key }) => fromBase64(key)))
    }
  }
  if (conflicts.length === 0) return { revision, total }
  const count = countOf(conflicts.length, 'target key already exists', 'target keys already exist')
  throw new Error(
    `Nothing was ${verbOf(options)}, because ${count}: ${keyListText(conflicts)}. ` +
      'Choose another prefix, or delete the existing keys first.',
  )
}

/** Keys are processed in order, so the last one identifies everything that was done. */
function progressText(options: CopyOptions, changes: GuardedChanges, total: number): string {
  const { prefix, target, isMove } = options
  const { done, lastDone, inDoubt } = changes
  const verb = verbOf(options)
  const keysIn = (count: number): number => (isMove ? count / 2 : count)
  const sourceOf = (key: ByteString): string => nameOfKey(prefix + key.slice(target.length))
  const lastInDoubt = inDoubt.at(-1)
  const sentences = [`${countText(keysIn(done))} of ${countOf(total, 'key')} were ${verb}`]
  sentences.push(
    lastDone === undefined
      ? '.'
      : `: all keys up to and including ${sourceOf(lastDone.key)} (now ${nameOfKey(lastDone.key)}).`,
  )
  if (lastInDoubt !== undefined) {
    sentences.push(
      ` The next ${countOf(keysIn(inDoubt.length), 'key')}, up to ${sourceOf(lastInDoubt.key)},`,
      ` were either all ${verb} or not at all: their transaction got no response.`,
    )
  }
  return `${sentences.join('')} The remaining keys were not ${verb}.`
}
