/** The state at the end of a member's log: its store, with the entries behind it applied. */
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { nodeDisk } from '../../../platform/disk.js'
import type { Log } from '../../../ports/log.js'
import { importSource } from '../../daemon/imported-database.js'
import type { StoreAccess } from '../file-guard.js'
import { hasOwnStore, openOwnStore } from '../open-store.js'
import { type ReplayBase, ReplayedStore } from '../replayed-store.js'
import type { RestoredContent, RestoreOptions } from '../restore.js'
import { afterClose } from '../stored-rows.js'
import { copyOwnStore } from './store-copy.js'
import type { Replayable, Survivor } from './survivor.js'

/**
 * Makes that state in the place where the new directory is made. Entries that are not known to be
 * committed count, as with `--force-new-cluster`: they may have been acknowledged.
 */
export const openWholeState =
  ({ catchUp, dataDir, entries, snapshot }: Survivor) =>
  async (options: RestoreOptions, { log }: StoreAccess): Promise<RestoredContent> => {
    const folder = join(options.dataDir, 'replayed')
    const remove = (): void => rmSync(folder, { recursive: true, force: true })
    try {
      const member = join(folder, 'member')
      mkdirSync(member, { recursive: true, mode: 0o700 })
      const isOwn = hasOwnStore(dataDir)
      if (isOwn) copyOwnStore(dataDir, member)
      const path = isOwn ? undefined : importSource({ disk: nodeDisk, dataDir })
      if (catchUp !== undefined) await replay(member, { ...catchUp, path }, log)
      const rest = { entries, snapshot, path: catchUp === undefined ? path : undefined }
      const v2State = await replay(member, rest, log)
      const store = await openOwnStore(folder, log)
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
