import { linkSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { nodeDisk } from '../../fs/disk.js'
import { statPath } from '../../fs/stat-path.js'
import type { TableFile } from './level-check.js'

/**
 * A subdirectory, ignored by LevelDB, with a hard link to each table that is not verified yet.
 * LevelDB may rewrite a corrupt table with valid checksums and delete the original. The link stays
 * until the table is verified, even across a restart, so corruption is found at this start or the
 * next.
 */
const linkDirectoryOf = (directory: string): string => join(directory, 'unchecked')

/** The tables that the previous run did not finish verifying. */
export function uncheckedTables(directory: string): readonly TableFile[] {
  const linkDirectory = linkDirectoryOf(directory)
  if (statPath(linkDirectory)?.isDirectory() !== true) return []
  return readdirSync(linkDirectory).map((name) => {
    const path = join(linkDirectory, name)
    return { path, bytes: statSync(path).size }
  })
}

/**
 * Durably links the tables of a database that is about to be opened. No earlier links may remain.
 * Undefined if linking fails, as on file systems without hard links.
 */
export function linkTables(
  directory: string,
  tables: readonly TableFile[],
): readonly TableFile[] | undefined {
  const linkDirectory = linkDirectoryOf(directory)
  try {
    mkdirSync(linkDirectory, { recursive: true, mode: 0o700 })
    const links = tables.map(({ path, bytes }) => {
      const link = join(linkDirectory, basename(path))
      linkSync(path, link)
      return { path: link, bytes }
    })
    nodeDisk.syncDirectory(linkDirectory)
    nodeDisk.syncDirectory(directory)
    return links
  } catch {
    return undefined
  }
}

/** Call when all linked tables have been verified. */
export const removeLinks = (directory: string): void =>
  rmSync(linkDirectoryOf(directory), { recursive: true, force: true })
