import { existsSync } from 'node:fs'
import { stripQuotes } from '../../cli/strip-quotes.js'
import type { FlagDefinition } from '../flags/flag-definition.js'
import type { FlagName } from '../flags/flag-table.js'

const DIRECTORIES: ReadonlySet<string> = new Set<FlagName>(['data-dir', 'wal-dir', 'backup-dir'])

/** Whether the flag names a directory that holds data. */
export const isDirectoryFlag = ({ name }: FlagDefinition): boolean => DIRECTORIES.has(name)

/**
 * The directory that a value names. `docker run --env-file` and the arguments of a pod pass quotes
 * and spaces through, which would make an absolute path relative. They stay only if a directory has
 * that name, because a member may already have its data there.
 */
export function directoryName(text: string): string {
  const bare = stripQuotes(text.trim())
  if (bare === text || bare.startsWith('s3://')) return bare
  return [text, text.replace(/\r$/, '')].find((name) => existsSync(name)) ?? bare
}
