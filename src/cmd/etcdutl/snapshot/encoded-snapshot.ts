/** Single snapshot files that are compressed or encrypted. */
import { statSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { BackupDecoder } from '../../../backup/backup-decoder.js'
import { DirectoryTarget } from '../../../backup/directory-target.js'
import { withProgress } from '../../../cli/progress-line.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { openDatabase } from '../backend/open-backend.js'
import { inScratchDirectory } from './point-in-time.js'
import type { RestoredContent, SourceOptions } from './saved-content.js'
import { savedContent } from './saved-content.js'
import { assertMatchesName } from './snapshot-file.js'

/** Writes the database of a snapshot to `to`, and verifies the snapshot's checksum. */
export async function decodeSnapshot(
  path: string,
  to: string,
  identityFiles?: readonly string[],
): Promise<void> {
  const decoder = new BackupDecoder(identityFiles)
  try {
    const { size } = statSync(path)
    const stored = new DirectoryTarget(dirname(path)).read(basename(path))
    const content = decoder.content(withProgress('reading the snapshot', size, stored), path)
    await writeFile(to, content, { mode: 0o600 })
  } finally {
    await decoder.close()
  }
}

export function openEncodedSnapshot(
  options: SourceOptions,
  { log }: StoreAccess,
): Promise<RestoredContent> {
  return inScratchDirectory(options, async (directory) => {
    const path = join(directory, 'store.db')
    await decodeSnapshot(options.path, path, options.identityFiles)
    assertMatchesName(options.path, path)
    return savedContent(await openDatabase(path), options, log)
  })
}
