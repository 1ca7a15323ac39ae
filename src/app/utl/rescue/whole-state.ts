/** The state at the end of a member's log: its store, with the entries behind it applied. */
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { StoreAccess } from '../file-guard.js'
import { databasePath, hasOwnStore, openOwnStore } from '../open-store.js'
import { ReplayedStore } from '../replayed-store.js'
import type { RestoredContent, RestoreOptions } from '../restore.js'
import { afterClose } from '../stored-rows.js'
import { copyOwnStore } from './store-copy.js'
import type { Survivor } from './survivor.js'

/**
 * Makes that state in the place where the new directory is made. Entries that are not known to be
 * committed count, as with `--force-new-cluster`: they may have been acknowledged.
 */
export const openWholeState =
  ({ dataDir, entries, snapshot }: Survivor) =>
  async (options: RestoreOptions, { log }: StoreAccess): Promise<RestoredContent> => {
    const folder = join(options.dataDir, 'replayed')
    const remove = (): void => rmSync(folder, { recursive: true, force: true })
    try {
      const member = join(folder, 'member')
      mkdirSync(member, { recursive: true, mode: 0o700 })
      const isOwn = hasOwnStore(dataDir)
      if (isOwn) copyOwnStore(dataDir, member)
      const path = isOwn ? undefined : databasePath(dataDir)
      const replayed = await ReplayedStore.open(member, { path, snapshot }, log)
      let v2State: Uint8Array
      try {
        for (const entry of entries) await replayed.apply(entry)
        v2State = replayed.v2State
      } finally {
        await replayed.close()
      }
      const store = await openOwnStore(folder, log)
      return { store: afterClose(store, remove), v2State, toRevision: 0 }
    } catch (error) {
      remove()
      throw error
    }
  }
