import { humanSize } from '../../base/format/human-size.js'
import type { LogIndex } from '../../base/ids.js'
import type { Disk } from '../../ports/disk.js'
import type { KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { INSTALLING, LIVE } from '../../store/backend/engine-names.js'
import { engineNames } from '../../store/backend/open-engine.js'
import { UnreadableStore } from '../../store/backend/unreadable-store.js'
import { BoltFileError } from '../../store/bolt/bolt-page.js'
import { copyDatabase } from './copy-database.js'

/** Progress is logged after each tenth of the file, but not for less than this. */
const PROGRESS_BYTES_MIN = 64 * 1024 * 1024

/** The member is not running yet, so large syncs delay nothing else. */
const SYNC_BYTES = 512 * 1024 * 1024

export interface ImportOptions {
  readonly disk: Disk
  readonly engines: KeyValueEngines
  /** etcd's database file, `member/snap/db`. */
  readonly path: string
  readonly log: Log
  /**
   * The last index of the WAL if the data is a backup. `etcdctl backup --with-v3` drops entries and
   * renumbers the rest, but leaves the database's consistent index unchanged.
   */
  readonly indexMax?: LogIndex | undefined
  /** Called once the backend is complete, before it gets a name that a start would open. */
  readonly beforeSwitch?: () => void
}

/**
 * Imports etcd's database file, from an etcd member or from `etcdctl backup`, if there is no
 * backend yet. The WAL must be locked, which ensures that no etcd is running. Throws a
 * BoltFileError if the file cannot be read.
 */
export async function importEtcdDatabase(options: ImportOptions): Promise<void> {
  const { disk, engines, path, log, indexMax, beforeSwitch } = options
  const stat = disk.stat(path)
  const existing = await engineNames(engines)
  if (existing.includes(LIVE) || existing.includes(INSTALLING) || stat === undefined) {
    return
  }
  log.info('importing the etcd database', { path, bytes: stat.bytes })
  let loggedBytes = 0
  const entries = await copyDatabase(path, {
    engines,
    to: INSTALLING,
    syncBytes: SYNC_BYTES,
    log,
    beforeSwitch,
    onProgress: (copiedBytes, fileBytes) => {
      if (copiedBytes < loggedBytes + Math.max(PROGRESS_BYTES_MIN, fileBytes / 10)) return
      loggedBytes = copiedBytes
      log.info('import in progress', { copied: humanSize(copiedBytes), size: humanSize(fileBytes) })
    },
    indexOf: (found) => (indexMax !== undefined && found > indexMax ? indexMax : found),
  }).catch((error) => {
    if (!(error instanceof BoltFileError || error instanceof UnreadableStore)) throw error
    const reason = error instanceof UnreadableStore ? error.problem : error.message
    throw new BoltFileError(`cannot import ${path}: ${reason}`, { cause: error })
  })
  log.info('imported the etcd database', { path, entries })
}
