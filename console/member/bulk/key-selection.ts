/** Reads the keys of a scope. */
import { type ByteString, fromBase64 } from '../../../src/base/bytes/byte-string.js'
import { LISTED_KEYS_MAX } from '../../../src/base/format/key-name.js'
import { dependsOnValues, filterOf, type ListScope } from '../../data/keys/key-scope.js'
import { type KeyScanOptions, type KeyScanPart, scanKeys } from '../key-scan.js'
import type { KeyValue } from '../messages.js'

/** The keys of a scope at one revision, as a dialog shows them. */
export interface Selection {
  readonly scope: ListScope
  readonly revision: string
  readonly count: number
  /** The first few keys. */
  readonly samples: readonly ByteString[]
}

export type ScopeScanOptions = Omit<KeyScanOptions, 'prefix' | 'from'>

/** Like `scanKeys`, but omits the keys that the search does not find. `remaining` includes them. */
export async function* scanScope(
  scope: ListScope,
  options: ScopeScanOptions,
): AsyncGenerator<KeyScanPart, void, void> {
  const needsValues = dependsOnValues(scope)
  const includes = filterOf(scope)
  const isIncluded = ({ key, value }: KeyValue): boolean =>
    includes({ key: fromBase64(key), value: needsValues ? fromBase64(value) : '' })
  const isKeysOnly = options.isKeysOnly === true && !needsValues
  for await (const page of scanKeys({ ...options, prefix: scope.prefix, isKeysOnly })) {
    yield { ...page, keys: page.keys.filter(isIncluded) }
  }
}

/** Whether a current key of the scope was already in it when the selection was counted. */
export const wasCounted = (entry: KeyValue, { scope, revision }: Selection): boolean =>
  BigInt(dependsOnValues(scope) ? entry.mod_revision : entry.create_revision) <= BigInt(revision)

/** Counts the current keys of a scope. Without a search, that takes one request. */
export async function selectKeys(scope: ListScope, options: ScopeScanOptions): Promise<Selection> {
  const samples: ByteString[] = []
  let [revision, count] = ['0', 0]
  for await (const page of scanScope(scope, { ...options, isKeysOnly: true })) {
    revision = page.revision
    const first = page.keys.slice(0, LISTED_KEYS_MAX - samples.length)
    samples.push(...first.map(({ key }) => fromBase64(key)))
    if (scope.search === undefined) return { scope, revision, count: page.remaining, samples }
    count += page.keys.length
  }
  return { scope, revision, count, samples }
}
