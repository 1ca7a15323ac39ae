import { toBase64, toText } from '../../../src/base/bytes/byte-string.js'
import { nameOfKey } from '../../../src/base/format/key-name.js'
import { csvLine } from '../../../src/key-restore/files/csv.js'
import { NO_LEASE, type StoredEntry } from '../../../src/key-restore/key-store.js'
import { idName } from '../../data/hex-ids.js'
import type { ListScope } from '../../data/keys/key-scope.js'
import { type ScopeScanOptions, scanScope } from './key-selection.js'

/** This many chunks are merged into one Blob, because browsers keep large Blobs on disk. */
const PARTS_JOINED = 64
/** Control characters other than LF and tab, which spreadsheets and editors drop or convert. */
const FRAGILE = /[^\P{Cc}\n\t]/u

/** `JSON` is the lossless format of `etcdctl get -w json`. `CSV` is for spreadsheets. */
export type ExportFormat = 'CSV' | 'JSON'

interface KeyExportOptions extends ScopeScanOptions {
  readonly form: ExportFormat
  /** `share` is the part of the prefix that has been read, between 0 and 1. */
  readonly onProgress: (keys: number, share: number) => void
}

/** Exports the keys of a scope, at one revision, as a file. */
export async function exportKeys(scope: ListScope, options: KeyExportOptions): Promise<Blob> {
  const isCsv = options.form === 'CSV'
  const columns = ['encoding', 'create_revision', 'mod_revision', 'version', 'lease']
  let parts: (string | Blob)[] = [isCsv ? csvLine('key', 'value', ...columns) : '{"kvs":[']
  let count = 0
  let total: number | undefined
  for await (const { entries: keys, remaining } of scanScope(scope, options)) {
    total ??= remaining
    const separator = isCsv || count === 0 || keys.length === 0 ? '' : ','
    parts.push(separator + keys.map(isCsv ? lineOf : jsonOf).join(isCsv ? '' : ','))
    if (parts.length >= PARTS_JOINED) parts = [new Blob(parts)]
    count += keys.length
    options.onProgress(count, 1 - remaining / total)
  }
  if (!isCsv) parts.push(`],"count":${count}}\n`)
  return new Blob(parts)
}

/** etcdctl writes 64-bit integers as JSON numbers, which JSON.stringify cannot do. */
function jsonOf({ key, value, lease, createRevision, modRevision, version }: StoredEntry): string {
  const revisions = `"create_revision":${createRevision},"mod_revision":${modRevision}`
  const rest = `"version":${version}${lease === NO_LEASE ? '' : `,"lease":${lease}`}`
  return `\n{"key":"${toBase64(key)}",${revisions},${rest},"value":"${toBase64(value)}"}`
}

function lineOf({ key, value, lease, createRevision, modRevision, version }: StoredEntry): string {
  const text = toText(value)
  const isText = text !== undefined && !FRAGILE.test(text)
  return csvLine(
    nameOfKey(key),
    isText ? text : toBase64(value),
    isText ? 'text' : 'base64',
    ...[createRevision, modRevision, version].map(String),
    lease === NO_LEASE ? '' : idName(String(lease)),
  )
}
