/** Copies or moves the keys of a selection to another prefix. */
import { type ByteString, fromBase64 } from '../../../src/base/bytes/byte-string.js'
import { countOf } from '../../../src/base/format/count-text.js'
import { keyListText, LISTED_KEYS_MAX, nameOfKey } from '../../../src/base/format/key-name.js'
import type { StoredEntry } from '../../../src/key-restore/key-store.js'
import { KeyReader } from '../key-reader.js'
import { type Selection, scanScope, wasCounted } from './key-selection.js'
import { type BulkOptions, type Step as WriteStep, writeSteps } from './write-steps.js'

/** etcd's default limit is 128 operations per transaction, and the response holds the values. */
const CHECKS_PER_REQUEST = 50
/** A move takes two of those operations. */
const MOVES_PER_REQUEST = 64

export interface CopyRequest {
  /** Replaces the prefix of the selection. */
  readonly target: ByteString
  /** Deletes the source keys. Moved keys keep their leases; copies have none. */
  readonly isMove: boolean
}

type CopyOptions = BulkOptions & CopyRequest

/** The number of keys by what happens to them. */
export interface CopyReport {
  written: number
  /** Keys that are already under the target, or whose copy is already there. */
  atTarget: number
  /** Keys that entered the scope after it was counted. They are left alone. */
  newer: number
}

interface Step {
  readonly source: StoredEntry
  readonly target: ByteString
  readonly outcome: keyof CopyReport | 'conflict'
}

export const verbOf = ({ isMove }: CopyRequest): string => (isMove ? 'moved' : 'copied')

/**
 * Rejects before the first write if a target key is in the way. If it stops halfway, the error says
 * how far it got, and the same request finishes the work.
 */
export async function copySelection(
  selection: Selection,
  options: CopyOptions,
): Promise<CopyReport> {
  const { report, revision } = await check(selection, options)
  const { isMove } = options
  const reading = { revision, isKeysOnly: false, readsTargets: !isMove && report.atTarget > 0 }
  async function* writes(): AsyncGenerator<readonly WriteStep[], void, void> {
    for await (const { source, target, outcome } of stepsOf(selection, options, reading)) {
      if (outcome !== 'written') continue
      const copy = { key: target, value: source.value, seenRevision: '0' }
      const deletion = { key: source.key, seenRevision: String(source.modRevision) }
      yield [isMove ? { ...copy, lease: String(source.lease), source: deletion } : copy]
    }
  }
  // Keys are written in order, so the last one identifies all that was done.
  const describe = (last: ByteString | undefined): string =>
    `of ${countOf(report.written, 'key')} were ${verbOf(options)}` +
    (last === undefined ? '' : `, up to ${nameOfKey(last)}`)
  const countMax = isMove ? MOVES_PER_REQUEST : undefined
  const { failure } = await writeSteps(writes(), { ...options, countMax, describe })
  if (failure !== undefined) throw failure
  return report
}

/** Counts the outcomes at the current revision. Rejects if a target key is in the way. */
async function check(
  selection: Selection,
  options: CopyOptions,
): Promise<{ report: CopyReport; revision: string }> {
  const { calls, signal, isMove } = options
  const revision = await new KeyReader({ calls, signal }).currentRevision(selection.scope.prefix)
  const counts = { written: 0, atTarget: 0, newer: 0, conflict: 0 }
  const conflicts: ByteString[] = []
  const reading = { revision, isKeysOnly: isMove, readsTargets: true }
  for await (const { target, outcome } of stepsOf(selection, options, reading)) {
    counts[outcome]++
    if (outcome === 'conflict' && conflicts.length < LISTED_KEYS_MAX) conflicts.push(target)
  }
  const { conflict, ...report } = counts
  if (conflict === 0) return { report, revision }
  const count = countOf(conflict, 'target key already exists', 'target keys already exist')
  throw new Error(
    `Nothing was ${verbOf(options)}, because ${count}: ${keyListText(conflicts, conflict)}. ` +
      'Choose another prefix, or delete the existing keys first.',
  )
}

/** Decides what happens to each key. The check and the writes both come from here. */
async function* stepsOf(
  selection: Selection,
  options: CopyOptions,
  reading: Readonly<{ revision: string; isKeysOnly: boolean; readsTargets: boolean }>,
): AsyncGenerator<Step, void, void> {
  const { calls, signal, isMove } = options
  const reader = new KeyReader({ calls, signal, revision: reading.revision })
  for await (const { entries: keys } of scanScope(selection.scope, { calls, signal, ...reading })) {
    for (let at = 0; at < keys.length; at += CHECKS_PER_REQUEST) {
      const steps = keys
        .slice(at, at + CHECKS_PER_REQUEST)
        .map((source) => stepOf(source, selection, options))
      const writes = steps.filter(({ outcome }) => outcome === 'written')
      yield* steps.filter(({ outcome }) => outcome !== 'written')
      const existing = reading.readsTargets
        ? await reader.getAll(writes.map(({ target }) => target))
        : []
      for (const [index, step] of writes.entries()) {
        const found = existing[index]
        const isCopy = !isMove && found && fromBase64(found.value) === step.source.value
        yield found === undefined ? step : { ...step, outcome: isCopy ? 'atTarget' : 'conflict' }
      }
    }
  }
}

function stepOf(source: StoredEntry, selection: Selection, request: CopyRequest): Step {
  const { prefix } = selection.scope
  const { key } = source
  // The target may be inside the source, and an interrupted attempt has then put keys there.
  if (request.target.startsWith(prefix) && key.startsWith(request.target)) {
    return { source, target: key, outcome: 'atTarget' }
  }
  const target = request.target + key.slice(prefix.length)
  if (!wasCounted(source, selection)) return { source, target, outcome: 'newer' }
  const nothing = `Nothing was ${verbOf(request)}, because ${nameOfKey(key)} would`
  if (target === '') throw new Error(`${nothing} get an empty name.`)
  // A repeated attempt could not tell such a key from those that are still to be moved.
  if (prefix.startsWith(request.target) && target.startsWith(prefix)) {
    throw new Error(
      `${nothing} become ${nameOfKey(target)}, which still has the old prefix. ` +
        'Use an unrelated prefix as an intermediate step.',
    )
  }
  return { source, target, outcome: 'written' }
}
