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
const REMOVE = `remove the file; it is recreated at the next start`

const quoted = (text: string): string =>
  JSON.stringify(text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text)

/** The format file holds no format number. */
export class CorruptFormatFile extends Error {
  override readonly name = 'CorruptFormatFile'
}

/**
 * Returns the format of a member's directory. Without a format file, that is 1. Throws if a later
 * version wrote the data: this version would lose what it does not know.
 */
export function checkStoreFormat(disk: Disk, directory: string): number {
  const path = join(directory, STORE_FORMAT_NAME)
  if (disk.stat(path) === undefined) return 1
  const text = new TextDecoder().decode(disk.read(path)).trim()
  if (!/^[1-9][0-9]*$/.test(text)) {
    throw new CorruptFormatFile(
      `${path} is corrupt: it holds ${quoted(text)} instead of a format number, which is ` +
        `${STORE_FORMAT} here; ${REMOVE}`,
    )
  }
  if (Number(text) <= STORE_FORMAT) return Number(text)
  throw new Error(
    `${path} says that the data has format ${quoted(text)}, and this version knows formats up to ` +
      `${STORE_FORMAT}: start the version that wrote it, or a later one. If none ever ran here, ` +
      `the file is corrupt: ${REMOVE}`,
  )
}

/** Like `checkStoreFormat`, but also creates a missing format file. */
export function ensureStoreFormat(disk: Disk, directory: string): void {
  const format = checkStoreFormat(disk, directory)
  if (disk.stat(join(directory, STORE_FORMAT_NAME)) === undefined)
    writeStoreFormat(disk, directory, format)
}

/** Records the current format, so that earlier releases no longer start on the directory. */
export function recordStoreFormat(disk: Disk, directory: string): void {
  if (checkStoreFormat(disk, directory) !== STORE_FORMAT)
    writeStoreFormat(disk, directory, STORE_FORMAT)
}

/** Replaces the format file atomically and durably. */
export function writeStoreFormat(disk: Disk, directory: string, format: number): void {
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
