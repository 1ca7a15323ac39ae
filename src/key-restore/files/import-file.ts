/** The types and helpers that the parsers of import files share. */
import { type ByteString, fromBase64 } from '../../base/bytes/byte-string.js'
import { countOf } from '../../base/format/count-text.js'

/** The memory limit: for a whole text file, or for the selected keys of a snapshot of any size. */
export const IMPORT_BYTES_MAX = 256 * 1024 * 1024

export interface ImportEntry {
  readonly key: ByteString
  readonly value: ByteString
}

export interface ImportFile<Entry = ImportEntry> {
  readonly entries: readonly Entry[]
  /** What the parser assumed, and what is not imported exactly as it is in the file. */
  readonly notes: readonly string[]
}

/** For error messages: a line number or the ordinal of a key. It may be computed on demand. */
export interface Location {
  toString(): string
}

export interface ParsedEntry extends ImportEntry {
  readonly location: Location
  /** The key had a lease when the file was written. */
  readonly hadLease?: boolean
  /** The value is the text of a JSON object or array. */
  readonly isNested?: boolean
}

export interface ParsedFile extends ImportFile<ParsedEntry> {
  /** The file says that its range had more keys, as after `etcdctl get --limit`. */
  readonly isPartial?: boolean
}

/** The line that contains the character at `offset`. */
export const lineAt = (text: string, offset: number): Location => ({
  toString: () => `Line ${text.slice(0, offset).split('\n').length}`,
})

export function decodeBase64(text: string, location: Location): ByteString {
  try {
    return fromBase64(text.trim())
  } catch {
    throw new Error(`${location} is not base64.`)
  }
}

/** The warning about `count` keys that had a lease; empty if there are none. */
export const leaseNotes = (count: number): string[] =>
  count === 0
    ? []
    : [
        `${countOf(count, 'key')} had a lease. ` +
          'Leases are not imported, so new keys never expire. ' +
          'An imported lock stays locked until you delete its key.',
      ]
