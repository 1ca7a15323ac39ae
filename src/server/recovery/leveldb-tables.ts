/**
 * Finds and verifies the tables of a LevelDB directory. LevelDB trusts its tables: some corruption
 * crashes the process, and other corruption is rewritten with a valid checksum.
 */
import { dirname, join } from 'node:path'
import { checkTable } from '../../platform/leveldb/format/level-format.js'
import { type Manifest, readManifest } from '../../platform/leveldb/format/manifest-reader.js'
import { userKey } from '../../platform/leveldb/format/table-reader.js'
import type { LevelTable } from '../../platform/leveldb/read-only-level.js'
import { BackendCorrupt, currentManifest } from '../../platform/leveldb/verify/level-check.js'
import type { Disk } from '../../ports/disk.js'
import { namesIn } from './data-location.js'
import { type FileRepair, remove, setAside } from './file-repairs.js'

/** The file in which version 0.2.0 recorded a corrupt table. While it exists, nothing opens. */
export const CORRUPTION_MARKER = 'leveldb.damaged'
/** The file with which releases up to 1.2.0 marked a backend of data format 2. It is no table. */
const FORMAT_MARKER = join('unchecked', 'not-corrupt-data-format-2-needs-version-0.10')

interface InspectedTables {
  readonly manifest: Manifest
  readonly tables: readonly LevelTable[]
  readonly repairs: readonly FileRepair[]
  /** Why `manifest` is not the newest version. */
  readonly damage: string | undefined
}

/**
 * Reads the manifest and verifies its tables: about 1 s per GB. Throws BackendCorrupt.
 *
 * In a copy of a running member, the manifest may name tables that were created after the directory
 * was listed. An earlier version is used then, if its tables and its log exist: the later tables
 * were built from those.
 */
export function inspectTables(
  disk: Disk,
  directory: string,
  logNumbers: readonly number[],
): InspectedTables {
  const { path, scan, manifest: newest } = currentManifest(disk, directory)
  const incomplete = findIncomplete(disk, tablesOf(directory, newest))
  const repairs: FileRepair[] = []
  let manifest = newest
  for (let count = scan.records.length - 1; incomplete !== undefined; count--) {
    const earlier = readManifest(scan.records.slice(0, count))
    if (earlier === undefined || earlier.logNumber < Math.min(...logNumbers)) throw incomplete
    if (!logNumbers.includes(earlier.logNumber)) continue
    if (findIncomplete(disk, tablesOf(directory, earlier)) !== undefined) continue
    manifest = earlier
    repairs.push({ kind: 'truncate', path, bytes: scan.starts[count] as number })
    break
  }
  const tables = tablesOf(directory, manifest)
  repairs.push(...verify(disk, directory, tables))
  return { manifest, tables, repairs, damage: incomplete?.problem }
}

/** Sets aside the tables that the manifest does not name. LevelDB would delete them. */
export function setAsideOtherTables(
  disk: Disk,
  directory: string,
  { tables }: Manifest,
): readonly FileRepair[] {
  return disk
    .list(directory)
    .filter((name) => /^\d+\.ldb$/.test(name) && !tables.has(Number.parseInt(name, 10)))
    .map((name) => join(directory, name))
    .filter((path) => disk.stat(path)?.kind === 'file')
    .map(setAside)
}

function tablesOf(directory: string, { tables, ends }: Manifest): readonly LevelTable[] {
  return [...ends].map(([number, { level, keys }]) => ({
    path: join(directory, `${String(number).padStart(6, '0')}.ldb`),
    bytes: tables.get(number) ?? 0,
    level,
    firstKey: userKey(keys[0]),
    lastKey: userKey(keys[1]),
  }))
}

function findIncomplete(disk: Disk, tables: readonly LevelTable[]): BackendCorrupt | undefined {
  for (const { path, bytes } of tables) {
    const found = disk.stat(path)
    if (found?.kind !== 'file')
      return new BackendCorrupt(path, { offset: 0, why: 'the file is missing' })
    if (found.bytes === bytes) continue
    const why = `the file has ${found.bytes} bytes instead of ${bytes}`
    return new BackendCorrupt(path, { offset: Math.min(found.bytes, bytes), why })
  }
  return undefined
}

/** Versions up to 0.9.0 kept links to unverified tables. Once verified, the links are redundant. */
function verify(
  disk: Disk,
  directory: string,
  tables: readonly LevelTable[],
): readonly FileRepair[] {
  const marker = join(dirname(directory), CORRUPTION_MARKER)
  if (tables.length > 0 && disk.stat(marker) !== undefined) {
    throw new BackendCorrupt(marker, { offset: 0, why: 'an earlier version found a corrupt table' })
  }
  const unchecked = join(directory, dirname(FORMAT_MARKER))
  const paths = namesIn(disk, unchecked).map((name) => join(unchecked, name))
  const links = paths.filter((path) => path !== join(directory, FORMAT_MARKER))
  for (const path of [...links, ...tables.map((table) => table.path)]) {
    const corruption = checkTable(disk.read(path))
    if (corruption !== undefined) throw new BackendCorrupt(path, corruption)
  }
  return links.length > 0 && links.length === paths.length ? [remove(unchecked)] : []
}
