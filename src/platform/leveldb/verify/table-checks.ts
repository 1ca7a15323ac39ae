import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { REPLACE_MEMBER_HINT } from '../../../base/replace-member-hint.js'
import { FORMAT_MARKER } from '../../fs/format-marker.js'
import { statPath } from '../../fs/stat-path.js'
import { checkTableContent } from './level-check.js'

/** The file in which version 0.2.0 recorded a corrupt table. While it exists, nothing opens. */
const CORRUPTION_MARKER = 'leveldb.damaged'
/** Versions up to 0.9.0 kept hard links here to the tables that they had not verified yet. */
const UNCHECKED_DIRECTORY = 'unchecked'

/**
 * Verifies the content of a database's tables before LevelDB opens them. LevelDB trusts its tables:
 * some corruption crashes the process, and other corruption is rewritten with a valid checksum.
 * Rejects with the first corruption. `check` is called between tables, and may throw to cancel.
 */
export async function verifyTables(
  directory: string,
  tables: readonly string[],
  check: () => void,
): Promise<void> {
  const marker = join(dirname(directory), CORRUPTION_MARKER)
  // Without tables, the corrupt database that the marker describes is gone.
  if (tables.length === 0) rmSync(marker, { force: true })
  else if (existsSync(marker)) throw new Error(markerMessage(marker))
  const unchecked = join(directory, UNCHECKED_DIRECTORY)
  const names = statPath(unchecked)?.isDirectory() === true ? readdirSync(unchecked) : []
  const links = names
    .map((name) => join(unchecked, name))
    .filter((path) => path !== join(directory, FORMAT_MARKER))
  for (const path of [...links, ...tables]) {
    const corruption = checkTableContent(path, await readFile(path))
    if (corruption !== undefined) throw corruption
    check()
  }
  if (links.length === names.length) rmSync(unchecked, { recursive: true, force: true })
}

/** The marker's message, which a crash may have truncated. */
function markerMessage(marker: string): string {
  const text = readFileSync(marker, 'utf8').trim() || 'store: a table is damaged'
  return text.includes(REPLACE_MEMBER_HINT) ? text : `${text}; ${REPLACE_MEMBER_HINT}`
}
