import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { REPLACE_MEMBER_HINT } from '../../../base/replace-member-hint.js'
import type { Disk } from '../../../ports/disk.js'
import type { Log } from '../../../ports/log.js'
import {
  type Corruption,
  checkTable,
  type LogScan,
  scanLog,
  sequencesOf,
} from '../format/level-format.js'
import { type Manifest, readManifest } from '../format/manifest-reader.js'
import { splitKeysOf } from './split-keys.js'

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

export interface CheckedDirectory {
  /** Paths of the live tables. */
  readonly tables: readonly string[]
  /** Paths of the logs that LevelDB will replay, oldest first. */
  readonly logs: readonly string[]
  /** See splitKeysOf. */
  readonly splitKeys: readonly Uint8Array[]
  /** Whether a corrupt log tail was truncated, by this check or an earlier one. */
  readonly wasCut: boolean
}

const CURRENT = 'CURRENT'
const LOG = /^(\d+)\.log$/
const TABLE = /^(\d+)\.(?:ldb|sst)$/

/**
 * Checks a LevelDB directory before it is opened. LevelDB itself skips unreadable log records,
 * starts an empty database if its list of files is missing, and does not verify its tables.
 * A LevelDB log is truncated at its first corrupt record. The original is kept as `*.broken`, as is
 * any log that does not continue the previous one. What remains is the state after an earlier Raft
 * entry, from which the WAL is replayed. Throws BackendCorrupt if no such repair is possible.
 * Returns the tables, whose content is still to be verified.
 */
export function checkLevelDirectory(disk: Disk, directory: string, log?: Log): CheckedDirectory {
  const names = disk.stat(directory) === undefined ? [] : disk.list(directory)
  const files = names.filter((name) => LOG.test(name) || TABLE.test(name))
  if (!names.includes(CURRENT)) {
    // A database whose creation was interrupted has no logs or tables yet.
    if (files.length === 0) return { tables: [], logs: [], splitKeys: [], wasCut: false }
    throw new BackendCorrupt(`${directory}/${CURRENT}`, { offset: 0, why: 'the file is missing' })
  }
  const { manifest } = currentManifest(disk, directory)
  const tables = [...manifest.tables].map(([number, bytes]) =>
    tablePath(disk, directory, names, { number, bytes }),
  )
  const first = Math.min(manifest.logNumber, manifest.previousLogNumber || manifest.logNumber)
  const logs = names
    .map((name) => ({ name, number: Number(LOG.exec(name)?.[1] ?? -1) }))
    .filter(({ number }) => number >= first && number >= 0)
    .sort((a, b) => a.number - b.number)
  let { lastSequence } = manifest
  let isAfterCorruption = false
  const kept: string[] = []
  for (const { name } of logs) {
    const path = `${directory}/${name}`
    const { records, goodEnd, damage } = scanLog(disk.read(path))
    const written = sequencesOf(records)
    // A power failure can lose the tail of one log and keep the next log.
    isAfterCorruption ||= written !== undefined && written.first > lastSequence + 1
    if (isAfterCorruption) {
      setAside(disk, path, log)
      continue
    }
    kept.push(path)
    if (damage !== undefined) {
      log?.warn('truncating the corrupt tail of a LevelDB log', {
        path,
        offset: damage.offset,
        error: damage.why,
        'kept-in': `${path}.broken`,
      })
      cutLog(disk, path, goodEnd)
      isAfterCorruption = true
    }
    lastSequence = Math.max(lastSequence, written?.last ?? 0)
  }
  const wasCut = isAfterCorruption || names.some((name) => name.endsWith('.broken'))
  return { tables, logs: kept, splitKeys: splitKeysOf(manifest), wasCut }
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

function tablePath(
  disk: Disk,
  directory: string,
  names: readonly string[],
  table: { readonly number: number; readonly bytes: number },
): string {
  const name = names.find((one) => Number(TABLE.exec(one)?.[1] ?? -1) === table.number)
  if (name === undefined) {
    const path = `${directory}/${String(table.number).padStart(6, '0')}.ldb`
    throw new BackendCorrupt(path, { offset: 0, why: 'the file is missing' })
  }
  const path = `${directory}/${name}`
  const size = disk.stat(path)?.bytes ?? 0
  if (size !== table.bytes) {
    const why = `the file has ${size} bytes instead of ${table.bytes}`
    throw new BackendCorrupt(path, { offset: Math.min(size, table.bytes), why })
  }
  return path
}

/** Verifies the blocks of a table: about 1 s per GB. */
export function checkTableContent(path: string, content: Uint8Array): BackendCorrupt | undefined {
  const damage = checkTable(content)
  return damage === undefined ? undefined : new BackendCorrupt(path, damage)
}

/** Truncates a log to `bytes`, and keeps the original as `*.broken`. */
export function cutLog(disk: Disk, path: string, bytes: number): void {
  const copy = disk.open(`${path}.broken`, { create: true, isDurable: false })
  copy.writeSync(disk.read(path), 0)
  copy.close()
  const file = disk.open(path, { create: false, isDurable: false })
  try {
    file.truncate(bytes)
    file.sync()
  } finally {
    file.close()
  }
}

function setAside(disk: Disk, path: string, log: Log | undefined): void {
  disk.rename(path, `${path}.broken`)
  log?.warn('set aside a LevelDB log that follows a corrupt one', { path: `${path}.broken` })
}
