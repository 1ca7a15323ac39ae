import {
  EXPORT_FORMATS,
  type ExportFormat as Format,
} from '../../../src/key-restore/files/export-formats.js'
import { NO_LEASE, type StoredEntry } from '../../../src/key-restore/key-store.js'
import { idName } from '../../data/hex-ids.js'
import type { ListScope } from '../../data/keys/key-scope.js'
import { type ScopeScanOptions, scanScope } from './key-selection.js'

/** This many chunks are merged into one Blob, because browsers keep large Blobs on disk. */
const PARTS_JOINED = 64

/** `JSON` is that of `etcdctl get -w json`, `YAML` that of `etcdctl export`. */
export type ExportFormat = Uppercase<keyof typeof EXPORT_FORMATS>

interface KeyExportOptions extends ScopeScanOptions {
  readonly form: ExportFormat
  /** `share` is the part of the prefix that has been read. YAML leaves out keys with a lease. */
  readonly onProgress: (keys: number, share: number, leftOut: number) => void
}

/** Exports the keys of a scope, at one revision, as a file. */
export async function exportKeys(scope: ListScope, options: KeyExportOptions): Promise<Blob> {
  const { form } = options
  const format: Format = EXPORT_FORMATS[form.toLowerCase() as Lowercase<ExportFormat>]
  let parts: (string | Blob)[] = [
    format.start(['create_revision', 'mod_revision', 'version', 'lease']),
  ]
  let [count, leftOut] = [0, 0]
  let total: number | undefined
  for await (const { entries, remaining } of scanScope(scope, options)) {
    total ??= remaining
    const keys = entries.filter(({ lease }) => form !== 'YAML' || lease === NO_LEASE)
    parts.push(keys.map((entry) => format.entry(entry, count++, detailsOf(entry, form))).join(''))
    if (parts.length >= PARTS_JOINED) parts = [new Blob(parts)]
    leftOut += entries.length - keys.length
    options.onProgress(count, 1 - remaining / total, leftOut)
  }
  return new Blob([...parts, format.end(count)])
}

function detailsOf(entry: StoredEntry, form: ExportFormat): Record<string, string> {
  const { createRevision, modRevision, version, lease } = entry
  const numbers = {
    create_revision: `${createRevision}`,
    mod_revision: `${modRevision}`,
    version: `${version}`,
  }
  if (form === 'CSV') return { ...numbers, lease: lease === NO_LEASE ? '' : idName(`${lease}`) }
  return lease === NO_LEASE ? numbers : { ...numbers, lease: `${lease}` }
}
