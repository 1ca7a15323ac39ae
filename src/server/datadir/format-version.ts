import { join } from 'node:path'
import type { Disk } from '../../ports/disk.js'

/**
 * The version of the layout of `member/`. A release that changes the layout increments it and
 * migrates older data.
 */
export const STORE_FORMAT = 2

export const STORE_FORMAT_NAME = 'format'

/** How many characters of a corrupt format file an error quotes. */
const QUOTED_MAX = 20

const quoted = (text: string): string =>
  JSON.stringify(text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text)

/** Why the format file keeps this version from using the data. */
export interface FormatProblem {
  readonly path: string
  readonly problem: string
  /** A later version wrote the data, and this one would lose what it does not know. */
  readonly isNewer: boolean
}

/** Without a format file, the format is 1. */
function formatText(disk: Disk, path: string): string {
  return disk.stat(path) === undefined ? '1' : new TextDecoder().decode(disk.read(path)).trim()
}

/** Checks the format file of a member's directory. */
export function formatProblem(disk: Disk, directory: string): FormatProblem | undefined {
  const path = join(directory, STORE_FORMAT_NAME)
  const text = formatText(disk, path)
  if (!/^[1-9][0-9]*$/.test(text)) {
    const problem =
      `${path} is corrupt: it holds ${quoted(text)} instead of a format number, which is ` +
      `${STORE_FORMAT} here`
    return { path, problem, isNewer: false }
  }
  if (Number(text) <= STORE_FORMAT) return undefined
  const problem =
    `${path} says that the data has format ${quoted(text)}, and this version knows formats up to ` +
    `${STORE_FORMAT}`
  return { path, problem, isNewer: true }
}

/** Creates the format file if it is missing. */
export function ensureStoreFormat(disk: Disk, directory: string): void {
  if (disk.stat(join(directory, STORE_FORMAT_NAME)) === undefined)
    writeStoreFormat(disk, directory, 1)
}

/** Records the current format, so that earlier releases no longer start on the directory. */
export function recordStoreFormat(disk: Disk, directory: string): void {
  if (Number(formatText(disk, join(directory, STORE_FORMAT_NAME))) < STORE_FORMAT)
    writeStoreFormat(disk, directory, STORE_FORMAT)
}

/** Replaces the format file atomically and durably. */
function writeStoreFormat(disk: Disk, directory: string, format: number): void {
  const path = join(directory, STORE_FORMAT_NAME)
  const unfinished = `${path}.tmp`
  const file = disk.open(unfinished, { create: true, isDurable: true })
  try {
    file.writeSync(new TextEncoder().encode(`${format}\n`), 0)
  } finally {
    file.close()
  }
  disk.rename(unfinished, path)
  disk.syncDirectory(directory)
}
