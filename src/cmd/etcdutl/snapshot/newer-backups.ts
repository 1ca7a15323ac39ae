/** What a restore of one snapshot file leaves out of the backups in the same location. */
import { BackupReader, splitPath } from '../../../backup/backup-reader.js'
import { parseBackupName, positionOf } from '../../../backup/file-names.js'
import { failureText } from '../../../base/failure-text.js'
import { positional, shellCommand } from '../../../base/format/shell-word.js'
import type { Log } from '../../../ports/log.js'
import { timelinesWith } from './point-in-time.js'
import type { RestoreOptions } from './restore.js'

interface NewerBackups {
  readonly what: string
  /** The argument of the restore that includes them. */
  readonly path: string
}

async function newerThan(store: string, reader: BackupReader): Promise<NewerBackups | undefined> {
  const position = positionOf(store, reader.files)
  const [timeline] = position === undefined ? [] : (await timelinesWith(store, reader)).current
  if (position !== undefined && timeline !== undefined && timeline.lastIndex > position.index) {
    // The file names count Raft log entries, a few of which are not writes of clients.
    const count = timeline.lastIndex - position.index
    return { what: `up to ${count} newer ${count === 1 ? 'write' : 'writes'}`, path: timeline.path }
  }
  const owner = parseBackupName(store)?.member
  const newest = reader.files.stores.findLast(({ member }) => member === owner)
  if (newest === undefined || newest.name === store) return undefined
  const newestPosition = positionOf(newest.name, reader.files)
  if (position !== undefined && newestPosition !== undefined) return undefined
  const path = reader.pathOf(newestPosition ?? newest.name)
  return { what: 'a newer snapshot', path }
}

/**
 * Warns if `options.path` is a snapshot in a backup location that has newer writes, and prints the
 * command that restores them. `flags` are the other words of that command. Never throws.
 */
export async function warnOfNewerBackups(
  { path, dataDir, identityFiles }: RestoreOptions,
  flags: readonly string[],
  log: Log,
): Promise<void> {
  const { location, store } = splitPath(path)
  if (store === undefined) return
  try {
    const newer = await BackupReader.use(location, { identityFiles, log }, (reader) =>
      newerThan(store, reader),
    )
    if (newer === undefined) return
    log.warn(`the backup location has ${newer.what} that this restore left out`, {
      advice:
        `to restore the newest state instead, move ${dataDir} away and run this command` +
        (identityFiles?.length ? ', with one more --identity-file for each newer key' : ''),
      command: shellCommand([
        'etcdutl',
        'snapshot',
        'restore',
        ...flags,
        ...positional(newer.path),
      ]),
    })
  } catch (error) {
    log.warn('cannot tell whether the backup location has newer writes', {
      error: failureText(error),
    })
  }
}
