import { open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { StageDatabase } from '../../member/compose/engine-lifecycle.js'
import type { KeyValueEngines } from '../../ports/key-value-engine.js'
import { stagedName } from '../../store/backend/engine-names.js'
import { engineNames } from '../../store/backend/open-engine.js'
import { copyDatabase } from './copy-database.js'

/**
 * Receives snapshots from members that run etcd. The database file is saved in the snapshot
 * directory, copied into an engine that waits to be installed, and then removed.
 */
export function databaseStage(engines: KeyValueEngines, directory: string): StageDatabase {
  let count = 0
  /** Serializes the copies, which all use the same temporary engine. */
  let copied: Promise<unknown> = Promise.resolve()
  return async (snapshot, body) => {
    // Two snapshots may arrive at once, even for the same index. Startup removes leftover files.
    const path = join(directory, `db.tmp${++count}`)
    try {
      const file = await open(path, 'w', 0o600)
      try {
        for await (const chunk of body) await file.writeFile(chunk)
      } finally {
        await file.close()
      }
      const copying = copied.then(async () => {
        const to = stagedName(snapshot)
        // A leader may send the same snapshot twice. Keep the first.
        if ((await engineNames(engines)).includes(to)) return
        // etcd's consistent index skips v2 entries, so use the snapshot's index.
        await copyDatabase(path, { engines, to, indexOf: () => snapshot })
      })
      copied = copying.catch(() => undefined)
      await copying
    } finally {
      await rm(path, { force: true })
    }
  }
}
