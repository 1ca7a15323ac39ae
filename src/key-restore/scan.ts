/** Reads a range in pages of a bounded size. */
import type { Entry, KeyRange, Page, RangeReader, ReadOptions, StoredPage } from './key-store.js'

/** The limit of the first request. Later limits aim at responses of `PAGE_BYTES`. */
const FIRST_PAGE_KEYS = 32
const PAGE_BYTES = 2 * 1024 * 1024
const PAGE_KEYS_MAX = 4096
/** The limit grows by at most this factor per request, because later values may be larger. */
const GROWTH = 4

/** The keys to restore from. It yields the pages of a range in key order, and can be read again. */
export type RestoreSource = (range: KeyRange, signal?: AbortSignal) => AsyncIterable<Page>

/** The cluster's own keys at a revision of at least 1, which must not have been compacted. */
export const historyAt =
  (store: RangeReader, revision: number): RestoreSource =>
  (range, signal) =>
    scan(store, range, { revision, signal })

export interface ScanOptions extends ReadOptions {
  readonly signal?: AbortSignal | undefined
}

/**
 * Yields the pages of a range, at least one. All are from one revision, which is their `revision`:
 * the given one, or else the one that is current when the scan starts.
 */
export async function* scan(
  store: RangeReader,
  { key, end }: KeyRange,
  { signal, revision: given, isKeysOnly, isSerializable }: ScanOptions = {},
): AsyncGenerator<StoredPage, void, void> {
  let revision = given
  // etcd rejects an empty key.
  let from = key === '' ? '\0' : key
  let limit = FIRST_PAGE_KEYS
  for (;;) {
    const query = { range: { key: from, end }, limit, revision, isKeysOnly, isSerializable }
    let page: StoredPage
    try {
      page = await store.range(query, signal)
    } catch (error) {
      if (limit === 1 || store.kindOf(error) !== 'too-large') throw error
      limit = Math.ceil(limit / GROWTH ** 2)
      continue
    }
    revision ??= page.revision
    yield { ...page, revision }
    const last = page.entries.at(-1)
    if (last === undefined || page.remaining <= page.entries.length) return
    from = `${last.key}\0`
    const fitting = Math.ceil((limit * PAGE_BYTES) / bytesOf(page.entries))
    limit = Math.min(limit * GROWTH, fitting, PAGE_KEYS_MAX)
  }
}

const bytesOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
