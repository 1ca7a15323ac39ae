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
import { withCureForOne } from './lone-member-cure.js'
import {
  closeLog,
  importDatabase,
  type MemberPhases,
  type OpenedStore,
  openLog,
} from './member-phases.js'
import { missingSnapshot, rebuildSnapshot } from './rebuild-snapshot.js'
import { maybeAdvanceWal, maybeRollBackendForward } from './reconcile-backend.js'
import { maybeRebuildRestoreSnapshot } from './restore-snapshot.js'

const CONSISTENT_INDEX = engineKey('meta', bytesFromLatin1('consistent_index'))

export interface OpenedData {
  readonly start: StartPoint
  readonly store: OpenedStore
}

/** Finds out where to start; a database of etcd is imported. */
export async function openData(phases: MemberPhases, engines: LevelEngines): Promise<OpenedData> {
  const { closers, config } = phases
  let start = await openLog(phases).catch(async (failure: unknown) => {
    const record = missingSnapshot(phases, failure)
    if (record === undefined) throw failure
    await rebuildSnapshot(phases, engines, record)
    return openLog(phases)
  })
  if (await maybeRebuildRestoreSnapshot(phases, start)) {
    await closeLog(start.wal)
    start = await openLog(phases)
  }
  // Before the WAL is closed.
  closers.add('store', () => engines.close())
  if (start.isNew) return { start, store: { engines } }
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
