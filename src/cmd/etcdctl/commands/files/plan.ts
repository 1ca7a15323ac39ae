/** Compares the keys of a file with those of the cluster. */
import { prefixEnd } from '../../../../base/bytes/byte-string.js'
import type { ParsedEntry } from '../../../../key-restore/files/import-file.js'
import {
  type ConditionalWrite,
  type Entry,
  halvesOf,
  type KeyStore,
  NO_LEASE,
  type Page,
} from '../../../../key-restore/key-store.js'
import { scan } from '../../../../key-restore/scan.js'

/** Up to this many keys are read by name: etcd's default limit of operations per transaction. */
const NAMED_KEYS_MAX = 128
/** A range is scanned if it has at most this many keys for each key of the file. */
const SCANNED_PER_KEY_MAX = 4

export interface Change extends ConditionalWrite {
  /** The current value; undefined = the key does not exist. */
  readonly before: string | undefined
}

export interface ApplyPlan {
  /** In key order. */
  readonly changes: readonly Change[]
  readonly unchanged: number
  /** The keys that differ, but have a lease or had one in the file. */
  readonly leased: readonly string[]
}

/** `file` is in key order. With `prunedPrefix`, the other keys with that prefix are deleted. */
export async function planApply(
  store: KeyStore,
  file: readonly ParsedEntry[],
  prunedPrefix: string | undefined,
): Promise<ApplyPlan> {
  const changes: Change[] = []
  const leased: string[] = []
  let [unchanged, next] = [0, 0]
  const compare = (key: string, entry: ParsedEntry | undefined, current?: Entry): void => {
    const [before, seenRevision] = [current?.value, current?.modRevision ?? 0]
    const wanted = entry && { value: entry.value, lease: NO_LEASE }
    if (before === entry?.value) unchanged++
    else if (entry?.hadLease === true || (current?.lease ?? NO_LEASE) !== NO_LEASE) leased.push(key)
    else changes.push({ key, before, seenRevision, wanted })
  }
  const createBefore = (end: string | undefined): void => {
    for (let entry = file[next]; entry !== undefined; entry = file[++next]) {
      if (end !== undefined && entry.key >= end) return
      compare(entry.key, entry)
    }
  }
  const pages =
    prunedPrefix === undefined
      ? pagesWith(store, file)
      : scan(store, { key: prunedPrefix, end: prefixEnd(prunedPrefix) })
  for await (const { entries } of pages) {
    for (const current of entries) {
      createBefore(current.key)
      if (file[next]?.key === current.key) compare(current.key, file[next++], current)
      else if (prunedPrefix !== undefined) compare(current.key, undefined, current)
    }
  }
  createBefore(undefined)
  return { changes, unchanged, leased }
}

/**
 * Pages that contain these keys, if they exist. A scan is much faster than reading them by name,
 * unless many other keys lie between them, and it needs permission for those keys too.
 */
async function* pagesWith(
  store: KeyStore,
  file: readonly ParsedEntry[],
): AsyncGenerator<Pick<Page, 'entries'>, void, void> {
  if (file.length <= NAMED_KEYS_MAX) {
    const found = await store.get(file.map(({ key }) => key))
    return yield { entries: found.filter((entry) => entry !== undefined) }
  }
  const range = { key: file[0]?.key ?? '', end: `${file.at(-1)?.key}\0` }
  const probe = await store.range({ range, limit: 1, isKeysOnly: true }).catch((error: unknown) => {
    if (store.kindOf(error) !== 'denied') throw error
  })
  if (probe && probe.remaining <= SCANNED_PER_KEY_MAX * file.length) yield* scan(store, range)
  else for (const half of halvesOf(file)) yield* pagesWith(store, half)
}
