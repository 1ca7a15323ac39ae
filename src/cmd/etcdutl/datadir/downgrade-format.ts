/** Converts a backend back to data format 1, where LevelDB holds the rows. */
import { chownSync, existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { CommandFailure } from '../../../cli/command-failure.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { KeyValueEngine } from '../../../ports/key-value-engine.js'
import type { Log } from '../../../ports/log.js'
import { STORE_FORMAT_NAME, writeStoreFormat } from '../../../server/datadir/format-version.js'
import { BUCKETS, engineKey } from '../../../store/backend/buckets.js'
import { INSTALLING, LIVE } from '../../../store/backend/engine-names.js'
import { buildEngine, discardStaged, installPending } from '../../../store/backend/open-engine.js'
import { promisedVoid } from '../../../store/backend/promised.js'
import { parseSnapshotName } from '../../../store/snapshot/snapshot-name.js'
import { restoreOwnership } from '../backend/backend-files.js'
import {
  hasLevelDbBackend,
  type OpenedEngine,
  openLevelDbBackend,
  snapPath,
} from '../backend/open-backend.js'
import { ReadProgress } from '../backend/read-progress.js'

const BATCH_BYTES = 4 * 1024 * 1024

/**
 * Replaces the backend of a stopped member with a copy in format 1, and leaves all other data as it
 * is. After a crash, this version can start on the directory, and the command can be run again.
 */
export async function downgradeFormat(dataDir: string, log: Log): Promise<void> {
  if (!hasLevelDbBackend(dataDir)) {
    throw new CommandFailure(`${dataDir} is in etcd's format, which every release can import`)
  }
  const member = join(dataDir, 'member')
  const store = await openLevelDbBackend(dataDir, log)
  const { engine, engines } = store
  try {
    assertNoPendingSnapshot(dataDir, store.staged)
    // These may have format 2. The leader sends a snapshot again if the member needs one.
    await discardStaged(engines, Number.POSITIVE_INFINITY)
    await buildEngine(engines, INSTALLING, (target) => copyBuckets(store, target))
    await promisedVoid((done) => engine.close(done))
    await installPending(engines)
    writeStoreFormat(nodeDisk, member, 1)
    if (process.getuid?.() === 0) {
      const { uid, gid } = statSync(member)
      chownSync(join(member, STORE_FORMAT_NAME), uid, gid)
    }
  } finally {
    await store.close()
    restoreOwnership(join(member, LIVE), member)
  }
}

/** A staged backend is needed once its Raft snapshot is saved. */
function assertNoPendingSnapshot(dataDir: string, staged: readonly number[]): void {
  const names = existsSync(snapPath(dataDir)) ? readdirSync(snapPath(dataDir)) : []
  if (!names.some((name) => staged.includes(parseSnapshotName(name)?.index ?? -1))) return
  throw new CommandFailure(
    `the member of ${dataDir} stopped while it installed a snapshot: start it with this ` +
      'version, wait until it has caught up, stop it, and run this command again',
  )
}

async function copyBuckets(store: OpenedEngine, target: KeyValueEngine): Promise<void> {
  const progress = new ReadProgress('converting the backend', store.bytes)
  const source = progress.of(store)
  let batch = target.batch()
  let bytes = 0
  try {
    for (const bucket of BUCKETS) {
      for await (const row of source.rows(bucket)) {
        if (bytes >= BATCH_BYTES) {
          await promisedVoid((done) => batch.write({ sync: false }, done))
          batch = target.batch()
          bytes = 0
        }
        batch.put(engineKey(bucket, row.key), row.value)
        bytes += row.key.length + row.value.length
      }
    }
    // The last batch has a row, so it syncs all earlier ones.
    await promisedVoid((done) => batch.write({ sync: true }, done))
  } finally {
    progress.end()
  }
}
