import { closeSync, openSync, readSync } from 'node:fs'
import { encodingOf, MAGIC_BYTES } from '../../../backup/backup-decoder.js'
import { statPath } from '../../../platform/fs/stat-path.js'

/** Whether the path is a readable file that is compressed with gzip or encrypted with age. */
export function isEncodedFile(path: string): boolean {
  let file: number | undefined
  try {
    if (statPath(path)?.isFile() !== true) return false
    file = openSync(path, 'r')
    const start = Buffer.alloc(MAGIC_BYTES)
    readSync(file, start, 0, MAGIC_BYTES, 0)
    return encodingOf(start) !== undefined
  } catch {
    // The command reports the error when it opens the file itself.
    return false
  } finally {
    if (file !== undefined) closeSync(file)
  }
}
