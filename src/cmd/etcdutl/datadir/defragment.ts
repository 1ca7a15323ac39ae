import { chownSync, closeSync, fstatSync, openSync, renameSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { humanSize } from '../../../base/format/human-size.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { IS_WINDOWS } from '../../../platform/operating-system.js'
import type { KeyValueEngine } from '../../../ports/key-value-engine.js'
import { Backend } from '../../../store/backend/backend.js'
import { WHOLE_RANGE } from '../../../store/backend/buckets.js'
import { LIVE } from '../../../store/backend/engine-names.js'
import { promisedVoid } from '../../../store/backend/promised.js'
import { directoryBytes } from '../backend/backend-files.js'
import { lockDatabase, type StoreAccess } from '../backend/file-lock.js'
import { databasePath, hasLevelDbBackend, openDatabase, snapPath } from '../backend/open-backend.js'
import { type BucketChange, changedBuckets } from '../backend/stored-rows.js'
import { changeBackend, type WritableBackend } from '../backend/writable-backend.js'
import { writeDatabase } from './write-files.js'

/** Frees the disk space of deleted rows. The member must be stopped. */
export async function defragment(dataDir: string, access: StoreAccess): Promise<void> {
  const { log } = access
  const isOwn = hasLevelDbBackend(dataDir)
  const path = isOwn ? join(dataDir, 'member', LIVE) : databasePath(dataDir)
  log.info('defragmenting', { path, ...sizeOf(path) })
  if (isOwn) await changeBackend(dataDir, log, compactOwn)
  else await rewriteDatabase(dataDir, new Map(), access)
  log.info('finished defragmenting directory', { path, ...sizeOf(path) })
}

function sizeOf(path: string): Readonly<Record<string, unknown>> {
  const found = statSync(path)
  const bytes = found.isDirectory() ? directoryBytes(path) : found.size
  return { 'current-db-size-bytes': bytes, 'current-db-size': humanSize(bytes) }
}

function compactOwn({ engine }: WritableBackend): Promise<unknown> {
  if (engine.segmentFiles.list().size > 0) return mergeSegments(engine)
  return promisedVoid((done) => engine.compactRange(WHOLE_RANGE, done))
}

/** Defragments as a running member does. */
async function mergeSegments(engine: KeyValueEngine): Promise<void> {
  // A backend failure needs no handler here, because it also reaches the callbacks.
  const backend = new Backend({ engine, defer: setImmediate, onFailure: () => undefined })
  await promisedVoid((done) => backend.restoreRows({ restoreRow: () => undefined }, done))
  await promisedVoid((done) => backend.defragment(done))
}

/**
 * Rewrites a bbolt file with these changes to a temporary file, then renames it into place. A crash
 * leaves either the old or the new file.
 */
export async function rewriteDatabase(
  dataDir: string,
  changes: ReadonlyMap<string, BucketChange>,
  { lockTimeoutMs }: StoreAccess,
): Promise<void> {
  const path = databasePath(dataDir)
  const unfinished = join(snapPath(dataDir), `db.tmp.${process.pid}`)
  let guard: number | undefined = openSync(path, 'r+')
  try {
    await lockDatabase(guard, { path, kind: 'exclusive' }, lockTimeoutMs)
    const store = await openDatabase(path, 'locked')
    try {
      await writeDatabase(unfinished, changedBuckets(store, changes))
    } finally {
      await store.close()
    }
    const { uid, gid } = fstatSync(guard)
    // When root runs this, the member's user must still be able to open the file.
    if (process.getuid?.() === 0) chownSync(unfinished, uid, gid)
    if (IS_WINDOWS) {
      // Windows cannot replace an open file. That also protects the file of a running etcd.
      closeSync(guard)
      guard = undefined
    }
    renameSync(unfinished, path)
    nodeDisk.syncDirectory(snapPath(dataDir))
  } catch (error) {
    rmSync(unfinished, { force: true })
    throw error
  } finally {
    if (guard !== undefined) closeSync(guard)
  }
}
