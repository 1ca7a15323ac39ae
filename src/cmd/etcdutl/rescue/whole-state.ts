/** The state at the end of a member's WAL: its backend with all later entries applied. */
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import { importSource } from '../../../server/datadir/etcd-database-file.js'
import type { StoreAccess } from '../backend/file-lock.js'
import { hasLevelDbBackend, openLevelDbBackend } from '../backend/open-backend.js'
import { type ReplayBase, ReplayedStore } from '../backend/replayed-store.js'
import { afterClose } from '../backend/stored-rows.js'
import type { RestoredContent, RestoreOptions } from '../snapshot/restore.js'
import { copyLevelDbBackend, unlinkOpenSegment } from './store-copy.js'
import type { Replayable, Survivor } from './survivor.js'

/**
 * Builds that state in a temporary backend inside the new data directory. As with
 * `--force-new-cluster`, entries not known to be committed are applied: they may have been
 * acknowledged.
 */
export const openWholeState =
  ({ catchUp, dataDir, entries, snapshot }: Survivor) =>
  async (options: RestoreOptions, { log }: StoreAccess): Promise<RestoredContent> => {
    const directory = join(options.dataDir, 'replayed')
    const remove = (): void => rmSync(directory, { recursive: true, force: true })
    try {
      const member = join(directory, 'member')
      mkdirSync(member, { recursive: true, mode: 0o700 })
      const isOwn = hasLevelDbBackend(dataDir)
      if (isOwn) {
        copyLevelDbBackend(dataDir, member)
        await unlinkOpenSegment(directory, log)
      }
      const path = isOwn ? undefined : importSource({ disk: nodeDisk, dataDir })
      if (catchUp !== undefined) await replay(member, { ...catchUp, path }, log)
      const rest = { entries, snapshot, path: catchUp === undefined ? path : undefined }
      const v2State = await replay(member, rest, log)
      const store = await openLevelDbBackend(directory, log)
      return { store: afterClose(store, remove), v2State, toRevision: 0 }
    } catch (error) {
      remove()
      throw error
    }
  }

/** Applies entries to the backend in `member`, and returns the v2 store after them. */
async function replay(
  member: string,
  base: Replayable & ReplayBase,
  log: Log,
): Promise<Uint8Array> {
  const replayed = await ReplayedStore.open(member, base, log)
  try {
    for (const entry of base.entries) await replayed.apply(entry)
    return replayed.v2State
  } finally {
    await replayed.close()
  }
}
