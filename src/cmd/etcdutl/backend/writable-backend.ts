import { invariant } from '../../../base/invariant.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import { LevelEngines } from '../../../platform/leveldb/level-engines.js'
import type { KeyValueEngine, KeyValueEngines } from '../../../ports/key-value-engine.js'
import type { Log } from '../../../ports/log.js'
import { memberPath } from '../../../server/recovery/data-location.js'
import { repairFiles } from '../../../server/recovery/file-repairs.js'
import { lockDirectory } from '../../../server/recovery/lock-directory.js'
import { LIVE, stagedIndex } from '../../../store/backend/engine-names.js'
import { openEngine } from '../../../store/backend/open-engine.js'
import { restoreOwnership } from './backend-files.js'
import { assertCanStart } from './inspect-member.js'
import { walPath } from './open-backend.js'

export interface WritableBackend {
  readonly engine: KeyValueEngine
  readonly engines: KeyValueEngines
}

/**
 * Runs `change` on the backend of a stopped member, in either data format. Rejects without any
 * change unless the member could start: in a corrupt backend, intact files may look like garbage.
 */
export async function changeBackend(
  dataDir: string,
  log: Log,
  change: (backend: WritableBackend) => Promise<unknown>,
): Promise<void> {
  const location = { disk: nodeDisk, dataDir, walDir: walPath(dataDir) }
  const lock = lockDirectory(location)
  try {
    const { backend } = await assertCanStart(location, { mayLackWal: true })
    invariant(backend.kind === 'engine', 'the caller has found a backend of this server')
    if (stagedIndex(backend.name) !== undefined) {
      throw new CommandFailure(
        `the member of ${dataDir} stopped while it installed a snapshot: start it with this ` +
          'version, wait until it has caught up, stop it, and run this command again',
      )
    }
    const engines = new LevelEngines(memberPath(location))
    try {
      repairFiles(nodeDisk, [...backend.segmentRepairs, ...backend.levelRepairs], log)
      lock.releaseBackend()
      await change({ engine: (await openEngine(engines)).engine, engines })
    } finally {
      await engines.close()
      restoreOwnership(memberPath(location, LIVE), memberPath(location))
    }
  } finally {
    lock.release()
  }
}
