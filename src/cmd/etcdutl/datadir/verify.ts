import { CommandFailure } from '../../../cli/command-failure.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { lateCorruption } from '../../../server/recovery/late-corruption.js'
import { validSnapshots } from '../../../store/wal/valid-snapshots.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { assertCanStart } from '../backend/inspect-member.js'
import {
  assertExists,
  databasePath,
  hasLevelDbBackend,
  openBackendOf,
  snapPath,
} from '../backend/open-backend.js'
import { assertIntact, statusOf } from '../backend/status.js'
import { counterOf, valueAt } from '../backend/stored-rows.js'
import { provenState, readMemberLog } from './member-files.js'

/** Summary of a data directory that passed verification. */
export interface Verified {
  readonly revision: number
  readonly rows: number
  /** The index of the last entry applied to the backend. */
  readonly consistentIndex: number
  readonly lastIndex: number
}

/**
 * Checks everything that startup relies on: the checksums of WAL records and snapshots, each page
 * or table of the backend, and that the backend is neither older than the snapshot nor newer than
 * the WAL. Throws at the first problem.
 */
export async function verifyDirectory(
  options: { readonly dataDir: string; readonly walDir: string },
  access: StoreAccess,
): Promise<Verified> {
  const { dataDir, walDir } = options
  const { log } = access
  const snapDir = snapPath(dataDir)
  if (!hasLevelDbBackend(dataDir) && nodeDisk.stat(databasePath(dataDir)) === undefined) {
    await assertCanStart(options)
    assertExists(databasePath(dataDir))
  }
  const store = await openBackendOf(dataDir, access, walDir)
  try {
    const newest = validSnapshots({ disk: nodeDisk, directory: walDir }).at(-1)?.index ?? 0
    const read = readMemberLog({ snapDir, walDir, log })
    const found = read.snapshot?.metadata.index ?? 0
    if (found < newest) {
      throw new CommandFailure(`${snapDir}: the snapshot of entry ${newest} is missing or corrupt`)
    }
    if ('file' in store) assertIntact(store)
    const { revision, rows } = await statusOf(store)
    const index = counterOf(await valueAt(store, 'meta', 'consistent_index'))
    const { commit } = provenState(read, index)
    if (index > commit) {
      throw new CommandFailure(
        `backend.ConsistentIndex (${index}) must be <= WAL.HardState.commit (${commit})`,
      )
    }
    if (index < found) {
      throw new CommandFailure(
        `backend.ConsistentIndex (${index}) must be >= last snapshot index (${found})`,
      )
    }
    if ('file' in store) await assertCanStart(options)
    const lastIndex = read.entries.at(-1)?.index ?? found
    return { revision, rows, consistentIndex: index, lastIndex }
  } catch (error) {
    throw ('engine' in store && lateCorruption(error, options)) || error
  } finally {
    await store.close()
  }
}
