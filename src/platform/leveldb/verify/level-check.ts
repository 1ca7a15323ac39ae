import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { REPLACE_MEMBER_HINT } from '../../../base/replace-member-hint.js'
import type { Disk } from '../../../ports/disk.js'
import { type Corruption, type LogScan, scanLog } from '../format/level-format.js'
import { type Manifest, readManifest } from '../format/manifest-reader.js'

/** The backend cannot be opened without data loss. The message says where, why and what to do. */
export class BackendCorrupt extends Error {
  override readonly name = 'BackendCorrupt'
  /** The message without advice. */
  readonly problem: string

  constructor(path: string, { offset, why }: Corruption) {
    const problem = `store: ${path} at offset ${offset}: ${why}`
    super(`${problem}; ${REPLACE_MEMBER_HINT}`)
    this.problem = problem
  }
}

/** Reads the manifest that `CURRENT` names. Throws BackendCorrupt or DiskError. */
export function currentManifest(
  disk: Disk,
  directory: string,
): Readonly<{ path: string; scan: LogScan; manifest: Manifest }> {
  const read = (path: string): Uint8Array => {
    if (disk.stat(path) !== undefined) return disk.read(path)
    throw new BackendCorrupt(path, { offset: 0, why: 'the file is missing' })
  }
  const current = `${directory}/CURRENT`
  const name = /^(MANIFEST-\d+)\n$/.exec(latin1FromBytes(read(current)))?.[1]
  if (name === undefined) throw new BackendCorrupt(current, { offset: 0, why: 'names no manifest' })
  const path = `${directory}/${name}`
  const scan = scanLog(read(path))
  if (scan.damage !== undefined) throw new BackendCorrupt(path, scan.damage)
  const manifest = readManifest(scan.records)
  if (manifest !== undefined) return { path, scan, manifest }
  throw new BackendCorrupt(path, { offset: scan.goodEnd, why: 'the list of files cannot be read' })
}
