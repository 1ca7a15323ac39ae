/** Reads the keys of a scope. */
import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { LISTED_KEYS_MAX } from '../../../src/base/format/key-name.js'
import type { StoredEntry, StoredPage } from '../../../src/key-restore/key-store.js'
import { type ScanOptions, scan } from '../../../src/key-restore/scan.js'
import { dependsOnValues, filterOf, type ListScope, rangeOf } from '../../data/keys/key-scope.js'
import { gatewayReader } from '../gateway-store.js'
import type { Calls } from '../lost-response.js'

/** The keys of a scope at one revision, as a dialog shows them. */
export interface Selection {
  readonly scope: ListScope
  readonly revision: string
  readonly count: number
  /** The first few keys. */
  readonly samples: readonly ByteString[]
}

export interface ScopeScanOptions extends Omit<ScanOptions, 'revision'> {
  readonly calls: Calls
  /** Undefined = the revision that is current when the scan starts. */
  readonly revision?: string | undefined
}

/** Like `scan`, but omits the keys that the search does not find. `remaining` includes them. */
export async function* scanScope(
  scope: ListScope,
  options: ScopeScanOptions,
): AsyncGenerator<StoredPage, void, void> {
  const includes = filterOf(scope)
  const isKeysOnly = options.isKeysOnly === true && !dependsOnValues(scope)
  const revision = options.revision === undefined ? undefined : Number(options.revision)
  const reader = gatewayReader(options.calls)
  for await (const page of scan(reader, rangeOf(scope), { ...options, revision, isKeysOnly })) {
    yield { ...page, entries: page.entries.filter(includes) }
  }
}

/** Whether a current key of the scope was already in it when the selection was counted. */
export const wasCounted = (entry: StoredEntry, { scope, revision }: Selection): boolean =>
  (dependsOnValues(scope) ? entry.modRevision : entry.createRevision) <= Number(revision)

/** Counts the current keys of a scope. Without a search, that takes one request. */
export async function selectKeys(scope: ListScope, options: ScopeScanOptions): Promise<Selection> {
  const samples: ByteString[] = []
  let [revision, count] = ['0', 0]
  for await (const page of scanScope(scope, { ...options, isKeysOnly: true })) {
    revision = String(page.revision)
    const first = page.entries.slice(0, LISTED_KEYS_MAX - samples.length)
    samples.push(...first.map(({ key }) => key))
    if (scope.search === undefined) return { scope, revision, count: page.remaining, samples }
    count += page.entries.length
  }
  return { scope, revision, count, samples }
}
