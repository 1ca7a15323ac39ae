import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { goFailure } from '../../../cli/command-failure.js'
import { readBackendPosition } from '../../../member/compose/backend-position.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { importSource } from '../../../server/datadir/etcd-database-file.js'
import { WalMetadata } from '../../../wire/disk-messages.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { hasLevelDbBackend, openDatabase, openLevelDbBackend } from '../backend/open-backend.js'
import { statusOf } from '../backend/status.js'
import type { StoredRows } from '../backend/stored-rows.js'
import { provenState } from '../datadir/member-files.js'
import { copyLevelDbBackend, withScratch } from './store-copy.js'
import type { Survivor } from './survivor.js'
import { readUsableWal } from './usable-wal.js'

/** Reads the backend of a data directory without modifying it. */
async function readStore<Result>(
  dataDir: string,
  access: StoreAccess,
  read: (store: StoredRows) => Promise<Result>,
): Promise<Result> {
  const readAndClose = async (store: StoredRows): Promise<Result> => {
    try {
      return await read(store)
    } finally {
      await store.close()
    }
  }
  if (!hasLevelDbBackend(dataDir)) {
    const path = importSource({ disk: nodeDisk, dataDir })
    if (!existsSync(path)) throw goFailure('stat', path, { code: 'ENOENT' })
    return readAndClose(await openDatabase(path, access))
  }
  return withScratch(dataDir, async (directory) => {
    copyLevelDbBackend(dataDir, join(directory, 'member'))
    return readAndClose(await openLevelDbBackend(directory, access.log))
  })
}

/** Reads a surviving data directory without modifying it. */
export async function readSurvivor(
  { dataDir, walDir }: Pick<Survivor, 'dataDir' | 'walDir'>,
  access: StoreAccess,
): Promise<Survivor> {
  const { position, status } = await readStore(dataDir, access, async (store) => ({
    position: await readBackendPosition((bucket) =>
      store.buckets.includes(bucket) ? store.rows(bucket) : [],
    ),
    status: await statusOf(store),
  }))
  const [applied, { members }] = [position.index, position.membership]
  const { read, catchUp } = readUsableWal({ dataDir, walDir }, position, access.log)
  const { NodeID: id, ClusterID: clusterId } = WalMetadata.decode(read.metadata)
  return {
    dataDir,
    walDir,
    id,
    clusterId,
    members,
    applied,
    catchUp,
    entries: read.entries,
    snapshot: read.snapshot,
    hardState: provenState(read, applied),
    revision: status.revision,
    keys: status.totalKey,
  }
}
