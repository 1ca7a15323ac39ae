/** Repairs a LevelDB directory that was copied, file by file, while it was in use. */
import { copyFileSync, existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Level } from 'level'
import { failureText } from '../../../base/failure-text.js'
import type { Log } from '../../../ports/log.js'
import { nodeDisk } from '../../fs/disk.js'
import { statPath } from '../../fs/stat-path.js'
import { scanLog } from '../format/level-format.js'
import { type Manifest, readManifest } from '../format/manifest-reader.js'
import { LINK_SUFFIX, LOG_OR_TABLE } from './obsolete-files.js'

/** An earlier version of the manifest whose files all exist. */
interface Rollback {
  readonly path: string
  /** Length of the manifest up to that version. */
  readonly bytes: number
  /** Numbers of the tables that only the newest version has. */
  readonly laterTables: readonly number[]
}

const fileName = (number: number, extension: 'log' | 'ldb'): string =>
  `${String(number).padStart(6, '0')}.${extension}`

/**
 * Removes what `ObsoleteFiles` left in a copy or after a crash, and rolls back a manifest that was
 * copied after the directory was listed. Other corruption is left to `checkLevelDirectory`. Rejects
 * with LevelDB's error, before any change, when the database is in use.
 */
export async function repairCopy(directory: string, log: Log | undefined): Promise<void> {
  if (!existsSync(join(directory, 'CURRENT'))) return
  if (leftovers(directory).length === 0 && findRollback(directory) === undefined) return
  await assertUnlocked(directory)
  for (const name of leftovers(directory)) removeLeftover(directory, name)
  nodeDisk.syncDirectory(directory)
  const rollback = findRollback(directory)
  if (rollback !== undefined) rollBack(directory, rollback, log)
}

/** Rejects if the database is in use. LevelDB takes its lock before it checks `errorIfExists`. */
export async function assertUnlocked(directory: string): Promise<void> {
  const probe = new Level(directory, { createIfMissing: false, errorIfExists: true })
  try {
    await probe.open()
  } catch (error) {
    const why = failureText(error instanceof Error ? (error.cause ?? error) : error)
    if (why.includes('error_if_exists')) return
    throw new Error(`store: cannot open ${directory}: ${why}`, { cause: error })
  }
  await probe.close()
}

/** Placeholders first: they may need their links. */
function leftovers(directory: string): readonly string[] {
  const entries = readdirSync(directory, { withFileTypes: true })
  const placeholders = entries.filter((one) => one.isDirectory() && LOG_OR_TABLE.test(one.name))
  const links = entries.filter(({ name }) => name.endsWith(`.log${LINK_SUFFIX}`))
  return [...placeholders, ...links].map(({ name }) => name)
}

/** Turns a placeholder back into its log. Going through the link makes this crash-safe. */
function removeLeftover(directory: string, name: string): void {
  const path = join(directory, name)
  if (name.endsWith(LINK_SUFFIX)) {
    const log = path.slice(0, -LINK_SUFFIX.length)
    if (existsSync(path) && !existsSync(log)) renameSync(path, log)
    rmSync(path, { force: true })
    return
  }
  const [content, link] = [join(path, name), `${path}${LINK_SUFFIX}`]
  // Both are prefixes of one log.
  if ((statPath(content)?.size ?? -1) > (statPath(link)?.size ?? -1)) renameSync(content, link)
  rmSync(path, { recursive: true })
  if (existsSync(link)) renameSync(link, path)
}

/**
 * A manifest that is copied late names tables that were created after the listing. Rolling back to
 * an earlier version loses nothing that the copy has, provided that the version's log exists too:
 * the later tables were built from that version's tables and logs. Undefined if the newest version
 * is complete, or if no version is.
 */
function findRollback(directory: string): Rollback | undefined {
  const name = /^(MANIFEST-\d+)\n$/.exec(readFileSync(join(directory, 'CURRENT'), 'latin1'))?.[1]
  if (name === undefined || !existsSync(join(directory, name))) return undefined
  const path = join(directory, name)
  const content = readFileSync(path)
  let scan = scanLog(content)
  const newest = scan.damage === undefined ? readManifest(scan.records) : undefined
  if (newest === undefined || hasTables(directory, newest)) return undefined
  const logs = readdirSync(directory)
    .filter((one) => /^\d+\.log$/.test(one))
    .map((one) => Number.parseInt(one, 10))
  for (;;) {
    scan = scanLog(content.subarray(0, scan.goodEnd - 1))
    const version = readManifest(scan.records)
    if (version === undefined || version.logNumber < Math.min(...logs)) return undefined
    if (logs.includes(version.logNumber) && hasTables(directory, version)) {
      const laterTables = [...newest.tables.keys()].filter((table) => !version.tables.has(table))
      return { path, bytes: scan.goodEnd, laterTables }
    }
  }
}

const hasTables = (directory: string, { tables }: Manifest): boolean =>
  [...tables].every(
    ([number, bytes]) => statPath(join(directory, fileName(number, 'ldb')))?.size === bytes,
  )

/** Keeps the dropped data in `*.broken` files: LevelDB would delete the later tables. */
function rollBack(directory: string, rollback: Rollback, log: Log | undefined): void {
  const { path, bytes, laterTables } = rollback
  log?.warn('rolling back a LevelDB manifest that names missing tables, as in a live copy', {
    path,
    offset: bytes,
    'kept-in': `${path}.broken`,
  })
  copyFileSync(path, `${path}.broken`)
  for (const number of laterTables) {
    const table = join(directory, fileName(number, 'ldb'))
    if (existsSync(table)) renameSync(table, `${table}.broken`)
  }
  const file = nodeDisk.open(path, { create: false, isDurable: false })
  try {
    file.truncate(bytes)
    file.sync()
  } finally {
    file.close()
  }
}
