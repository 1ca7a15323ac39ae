import { type ByteString, keyAfter, prefixEnd } from '../../../src/base/bytes/byte-string.js'

/** An entry at one level of the key tree: a key, or a folder of keys that share a prefix. */
export type Entry =
  | Readonly<{ kind: 'key'; key: ByteString; name: ByteString; modRevision?: string | undefined }>
  | Readonly<{ kind: 'folder'; prefix: ByteString; name: ByteString }>

export interface Level {
  /** The prefix of all keys at this level; empty = all keys. */
  readonly prefix: ByteString
  /** Ends a folder name; empty = a flat list without folders. */
  readonly separator: ByteString
}

export interface LevelPage {
  readonly entries: readonly Entry[]
  /** The key at which the next page starts; undefined = this is the last page. */
  readonly next: ByteString | undefined
}

/**
 * The offset at which a level's names start: after the last separator of the prefix, so that a
 * prefix that ends in the middle of a name still shows whole names.
 */
const nameStart = ({ prefix, separator }: Level): number =>
  separator === ''
    ? 0
    : prefix.lastIndexOf(separator) + (prefix.includes(separator) ? separator.length : 1)

/**
 * The offset at which the folder name in `key` ends; undefined = the key is directly at this level.
 */
function folderEnd({ prefix, separator }: Level, key: ByteString): number | undefined {
  if (separator === '') return undefined
  const at = key.indexOf(separator, prefix.length)
  // A key that ends with the separator is shown inside the folder of the same name.
  return at < 0 ? undefined : at + separator.length
}

/**
 * Groups sorted keys into entries. The next page starts after the whole of the last folder, so a
 * level with few folders takes few requests however many keys they hold.
 */
export function entriesOf(level: Level, keys: readonly ByteString[], hasMore: boolean): LevelPage {
  const entries: Entry[] = []
  const start = nameStart(level)
  let last: Entry | undefined
  for (const key of keys) {
    const end = folderEnd(level, key)
    if (end === undefined) {
      last = { kind: 'key', key, name: key.slice(start) }
    } else {
      const prefix = key.slice(0, end)
      if (last?.kind === 'folder' && last.prefix === prefix) continue
      last = { kind: 'folder', prefix, name: prefix.slice(start) }
    }
    entries.push(last)
  }
  if (!hasMore || last === undefined) return { entries, next: undefined }
  if (last.kind === 'key') return { entries, next: keyAfter(last.key) }
  const next = prefixEnd(last.prefix)
  return { entries, next: next === '\0' ? undefined : next }
}
