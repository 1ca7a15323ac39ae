/** Opens the WAL and the backend of a start, and repairs them where they do not fit each other. */
import { ZERO_INDEX } from '../../base/ids.js'
import { bytesFromLatin1 } from '../../base/latin1.js'
import { metaCounter } from '../../member/compose/backend-position.js'
import { openLive } from '../../member/compose/engine-life.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { nodeDisk } from '../../platform/disk.js'
import type { LevelEngines } from '../../platform/leveldb/level-engine.js'
import { engineKey } from '../../store/backend/buckets.js'
import { readStored } from '../../store/backend/unreadable-store.js'
import { validSnapshots } from '../../store/wal/valid-snapshots.js'
import { importSource } from './imported-database.js'
import { RESTORE_TERM, withCureForOne } from './lone-member-cure.js'
import {
  closeLog,
  importDatabase,
  type MemberPhases,
  type OpenedStore,
  openLog,
} from './member-phases.js'
import { missingSnapshot, rebuildSnapshot } from './rebuild-snapshot.js'
import { maybeAdvanceWal, maybeRollBackendForward } from './reconcile-backend.js'

const CONSISTENT_INDEX = engineKey('meta', bytesFromLatin1('consistent_index'))

export interface OpenedData {
  readonly start: StartPoint
  readonly store: OpenedStore
}

/** Finds out where to start; a database of etcd is imported. */
export async function openData(phases: MemberPhases, engines: LevelEngines): Promise<OpenedData> {
  const { closers, config } = phases
  const start = await openLog(phases).catch(async (failure: unknown) => {
    const record = missingSnapshot(phases, failure)
    if (record === undefined) throw failure
    await rebuildSnapshot(phases, engines, record)
    return openLog(phases)
  })
  // Before the WAL is closed.
  closers.add('store', () => engines.close())
  if (start.isNew) return { start, store: { engines } }
  warnOfLostRestoreSnapshot(phases, start)
  const snapshotIndex = start.snapshot?.metadata.index ?? ZERO_INDEX
  const rows = await importDatabase(phases, engines, { snapshotIndex, indexMax: start.forcedAfter })
  return openBackend(phases, start, { engines, rows }).catch(async (error: unknown) => {
    // A table that turns out to be corrupt explains the failure best.
    const cause = await engines.verified().then(
      () => error,
      (damage: unknown) => damage,
    )
    throw withCureForOne(cause, start, { disk: nodeDisk, ...config })
  })
}

async function openBackend(
  phases: MemberPhases,
  start: StartPoint,
  store: OpenedStore,
): Promise<OpenedData> {
  const { engines } = store
  const snapshotIndex = start.snapshot?.metadata.index ?? ZERO_INDEX
  const engine = await openLive(engines, snapshotIndex, phases.log)
  const index = readStored('its last entry', () => metaCounter(engine.get(CONSISTENT_INDEX)))
  const unchanged = { start, store: { ...store, engine } }
  if (index < snapshotIndex) {
    await engines.verified()
    const isRepaired = await maybeRollBackendForward(phases, start, engine)
    return isRepaired ? { start, store: { engines } } : unchanged
  }
  if (index <= (start.forcedAfter ?? start.storage.lastIndex())) return unchanged
  await engines.verified()
  if (!(await maybeAdvanceWal(phases, start, engine))) return unchanged
  await closeLog(start.wal)
  const advanced = await openLog(phases)
  phases.closers.add('store', () => engines.close())
  return { start: advanced, store: { engines } }
}

/** A WAL that begins with a restore can be replayed whole, but lacks the restored v2 store. */
function warnOfLostRestoreSnapshot({ config, log }: MemberPhases, { snapshot }: StartPoint): void {
  const disk = nodeDisk
  if (snapshot !== undefined || disk.stat(importSource({ disk, ...config })) === undefined) return
  const records = validSnapshots({ disk, directory: config.walDir })
  if (!records.some(({ term }) => term === RESTORE_TERM)) return
  log.warn(
    'the snapshot file of the restore is missing or corrupt; resuming from the backend and the ' +
      'WAL. Any v2 keys and v2 users that came with the restore are lost',
  )
}
