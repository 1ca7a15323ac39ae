/** Converts a backend back to data format 1, where LevelDB holds the rows. */

import { chownSync, statSync } from 'node:fs'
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
import { hasLevelDbBackend, type OpenedEngine, rowsOfEngine } from '../backend/open-backend.js'
import { ReadProgress } from '../backend/read-progress.js'
import { changeBackend } from '../backend/writable-backend.js'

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
  await changeBackend(dataDir, log, async ({ engine, engines }) => {
    const store = await rowsOfEngine(engine, join(member, LIVE))
    // Staged backends may have format 2. The leader sends a snapshot again if the member needs one.
    await discardStaged(engines, Number.POSITIVE_INFINITY)
    await buildEngine(engines, INSTALLING, (target) => copyBuckets(store, target))
    await store.close()
    await promisedVoid((done) => engine.close(done))
    await installPending(engines)
    writeStoreFormat(nodeDisk, member, 1)
    if (process.getuid?.() === 0) {
      const { uid, gid } = statSync(member)
      chownSync(join(member, STORE_FORMAT_NAME), uid, gid)
    }
  })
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
