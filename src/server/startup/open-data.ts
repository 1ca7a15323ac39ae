/** Opens the WAL and the backend at startup, and repairs them if they do not match. */

import { bytesFromLatin1 } from '../../base/bytes/latin1.js'
import { type LogIndex, ZERO_INDEX } from '../../base/ids.js'
import { metaCounter } from '../../member/compose/backend-position.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { LevelEngines } from '../../platform/leveldb/level-engine.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import { engineKey } from '../../store/backend/buckets.js'
import { readStored } from '../../store/backend/unreadable-store.js'
import {
  closeWal,
  importDatabase,
  type OpenedBackend,
  openLiveEngine,
  openWal,
  type StartupContext,
} from './phases.js'
import { maybeRebuildRestoreSnapshot } from './rebuild-restore-snapshot.js'
import { openOrRebuild } from './rebuild-snapshot.js'
import { maybeAdvanceWal, maybeRollBackendForward } from './reconcile-backend.js'
import { withSingleMemberHint } from './recovery-hints.js'

const CONSISTENT_INDEX = engineKey('meta', bytesFromLatin1('consistent_index'))

export interface OpenedData {
  readonly start: StartPoint
  readonly store: OpenedBackend
}

/** Determines the start point and opens the backend, importing an etcd database file if needed. */
export async function openData(
  context: StartupContext,
  engines: LevelEngines,
): Promise<OpenedData> {
  const { closers, config } = context
  const openEngine = async (snapshotIndex: LogIndex): Promise<KeyValueEngine> => {
    await importDatabase(context, engines, { snapshotIndex })
    return openLiveEngine(context, engines, snapshotIndex)
  }
  const directory = { ...context, disk: nodeDisk, openEngine }
  let start = await openOrRebuild(directory, () => openWal(context))
  if (await maybeRebuildRestoreSnapshot(context, start)) {
    await closeWal(start.wal)
    start = await openWal(context)
  }
  // Added after the WAL, so that it is closed before the WAL.
  closers.add('backend', () => engines.close())
  if (start.isNew) {
    return { start, store: { engines, engine: await openLiveEngine(context, engines, ZERO_INDEX) } }
  }
  const snapshotIndex = start.snapshot?.metadata.index ?? ZERO_INDEX
  await importDatabase(context, engines, {
    snapshotIndex,
    indexMax: start.forcedAfter,
  })
  return openBackend(context, start, { engines }).catch((error: unknown) => {
    throw withSingleMemberHint(error, start, { disk: nodeDisk, ...config })
  })
}

async function openBackend(
  context: StartupContext,
  start: StartPoint,
  store: OpenedBackend,
): Promise<OpenedData> {
  const { engines } = store
  const snapshotIndex = start.snapshot?.metadata.index ?? ZERO_INDEX
  const engine = await openLiveEngine(context, engines, snapshotIndex)
  const index = readStored('its last entry', () => metaCounter(engine.get(CONSISTENT_INDEX)))
  const unchanged = { start, store: { ...store, engine } }
  if (index < snapshotIndex) {
    const isRepaired = await maybeRollBackendForward(context, start, engine)
    return isRepaired ? { start, store: { engines } } : unchanged
  }
  if (index <= (start.forcedAfter ?? start.storage.lastIndex())) return unchanged
  if (!(await maybeAdvanceWal(context, start, engine))) return unchanged
  await closeWal(start.wal)
  const advanced = await openWal(context)
  context.closers.add('backend', () => engines.close())
  return { start: advanced, store: { engines } }
}
