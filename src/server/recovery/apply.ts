/** The third step of recovery: runs a plan. The process may be killed at any point. */
import { type LogIndex, logIndex, NO_MEMBER, type Term, term } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import { V2Store } from '../../core/v2store/store.js'
import { encodeConfState } from '../../member/apply/conf-state-row.js'
import { EntryReplay } from '../../member/apply/entry-replay.js'
import { snapshotOfBackend } from '../../member/compose/backend-position.js'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import { openLive } from '../../member/compose/engine-lifecycle.js'
import { type RestoreOptions, restoreState } from '../../member/compose/restore-state.js'
import type { ReplicatedState } from '../../member/replicated-state.js'
import type { Clock, Scheduler } from '../../ports/clock.js'
import type { KeyValueEngine, KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import type { Passwords } from '../../ports/passwords.js'
import { UNUSED_RANGE } from '../../store/backend/buckets.js'
import { promisedVoid } from '../../store/backend/promised.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import { Wal } from '../../store/wal/wal.js'
import type { WalOptions } from '../../store/wal/wal-options.js'
import { ConfState, type Entry, type HardState } from '../../wire/raftpb.js'
import { adoptReceivedDatabase, readV2State } from '../datadir/etcd-database-file.js'
import { recordStoreFormat } from '../datadir/format-version.js'
import { importEtcdDatabase } from '../datadir/import-database.js'
import { type DataLocation, memberPath } from './data-location.js'
import { repairFiles } from './file-repairs.js'
import type { BackendDirectories } from './inspect-backend.js'
import { type IntactWal, inspectWal, type WalFindings } from './inspect-wal.js'
import type { DirectoryLock } from './lock-directory.js'
import type { Repair } from './repairs.js'

/** What repairs need. */
export interface RecoveryPorts extends DataLocation {
  readonly backends: BackendDirectories
  readonly engines: KeyValueEngines
  readonly snapshots: SnapshotFiles
  readonly walOptions: WalOptions
  readonly log: Log
  /** Resolves once the WAL and the backend can be opened for writing. Absent = at once. */
  readonly waitForSpace?: () => Promise<void>
  /** Runs a wait that changes no data, and rejects early if the server stops. */
  readonly untilStop?: <Result>(wait: () => Promise<Result>) => Promise<Result>
  /** For applying entries without a member. */
  readonly replay: Pick<RestoreOptions, 'settings' | 'hashSeed'> &
    Readonly<{ clock: Clock; scheduler: Scheduler; passwords: Passwords }>
}

type Context = RecoveryPorts & { readonly lock: DirectoryLock }
type RepairOf<Kind> = Extract<Repair, { kind: Kind }>

/** Runs the repairs in order, and resolves to the WAL as it is afterwards. */
export async function applyRepairs(
  context: Context,
  repairs: readonly Repair[],
  wal: WalFindings,
): Promise<WalFindings> {
  const { log } = context
  for (const repair of repairs) {
    if (repair.kind === 'warn') log.warn(repair.message, repair.fields)
    else if (repair.kind === 'repair-files') {
      const files = repair.engine === undefined ? undefined : context.backends.open(repair.engine)
      repairFiles((files ?? context).disk, repair.files, log)
      await files?.close()
    } else {
      invariant(wal.kind === 'intact', 'a backend or a snapshot is repaired only with its WAL')
      context.lock.releaseBackend()
      await applyRepair(context, repair, wal)
    }
  }
  const hasNewSnapshot = repairs.some(
    ({ kind }) => kind === 'snapshot-backend' || kind === 'snapshot-database',
  )
  return hasNewSnapshot ? inspectWal(context) : wal
}

async function applyRepair(
  context: Context,
  repair: Exclude<Repair, RepairOf<'warn' | 'repair-files'>>,
  wal: IntactWal,
): Promise<unknown> {
  switch (repair.kind) {
    case 'import-database':
      await importEtcdDatabase({ ...context, ...repair, beforeSwitch: () => recordFormat(context) })
      return adoptReceivedDatabase(context, wal.record.index, context.log)
    case 'install-backend': {
      const engine = await openBackend(context, wal.record.index)
      return promisedVoid((done) => engine.close(done))
    }
    case 'discard-backend':
      return promisedVoid((done) => context.engines.destroy(repair.name, done))
    case 'write-snapshot-file':
      return saveSnapshotFile(context, repair.snapshot)
    case 'roll-forward':
      return rollForward(context, repair, wal)
    case 'snapshot-database':
      return snapshotDatabase(context, repair, wal)
    case 'snapshot-backend':
      return snapshotBackend(context, repair, wal)
    default:
      return exhaustive(repair)
  }
}

const recordFormat = (location: DataLocation): void =>
  recordStoreFormat(location.disk, memberPath(location))

/** Opens the live engine for writing, and brings the directory to the current data format. */
export async function openBackend(
  ports: RecoveryPorts,
  snapshotIndex: LogIndex,
): Promise<KeyValueEngine> {
  const beforeSwitch = (): void => recordFormat(ports)
  const engine = await openLive(ports.engines, snapshotIndex, { log: ports.log, beforeSwitch })
  recordFormat(ports)
  return engine
}

function saveSnapshotFile(context: Context, snapshot: LargeSnapshot): Promise<unknown> {
  makeDurableDirectory(context.disk, memberPath(context, 'snap'))
  return promisedVoid((done) => context.snapshots.save(snapshot, done))
}

/** Applies committed entries that continue a snapshot. The caller closes the backend. */
export async function replayEntries(
  context: RecoveryPorts,
  engine: KeyValueEngine,
  {
    clusterId,
    snapshot,
    entries,
  }: Pick<IntactWal, 'clusterId' | 'snapshot'> & {
    readonly entries: Iterable<Entry> | AsyncIterable<Entry>
  },
): Promise<ReplicatedState> {
  const state = await restoreState({
    ...context.replay,
    engine,
    clusterId,
    v2State: snapshot?.data,
    defer: (task) => context.replay.scheduler.soon(task),
    // The next flush fails with the same error.
    onBackendFailure: () => undefined,
  })
  const confState = snapshot?.metadata.confState ?? ConfState.create({})
  const replay = new EntryReplay({ ...context.replay, state, confState, log: context.log })
  for await (const entry of entries) await replay.apply(entry)
  return state
}

async function rollForward(
  context: Context,
  { from, entries }: RepairOf<'roll-forward'>,
  wal: IntactWal,
): Promise<void> {
  invariant(wal.snapshot !== undefined, 'a backend is rolled forward to a snapshot')
  const { backend } = await replayEntries(context, await openBackend(context, wal.record.index), {
    ...wal,
    snapshot: snapshotOfBackend(from),
    entries,
  })
  if (entries.some(({ type }) => type !== 'EntryNormal')) {
    backend.rows.putMeta('confState', encodeConfState(wal.snapshot.metadata.confState))
  }
  await promisedVoid((done) => backend.close(done))
}

async function snapshotDatabase(
  context: Context,
  { path, at }: RepairOf<'snapshot-database'>,
  found: IntactWal,
): Promise<void> {
  const v2 = new V2Store()
  const recovered = v2.recover(readV2State(path))
  if (recovered.kind === 'unreadable')
    throw new Error(`the v2 store in ${path} cannot be read: ${recovered.reason}`)
  context.log.warn('resuming from a saved snapshot, with its v2 data', { path, index: at.index })
  await recordSnapshot(context, found, snapshotOfBackend(at, v2), at.term)
}

/** After a crash before the end, the snapshot is ignored and the repair is repeated. */
async function snapshotBackend(
  context: Context,
  { at, keepsV2 }: RepairOf<'snapshot-backend'>,
  found: IntactWal,
): Promise<void> {
  const engine = await openBackend(context, found.record.index)
  const state = keepsV2 ? await replayEntries(context, engine, found) : undefined
  if (state === undefined) await syncAndClose(engine)
  else await promisedVoid((done) => state.backend.close(done))
  await recordSnapshot(context, found, snapshotOfBackend(at, state?.v2), at.term)
}

/**
 * Makes the WAL continue from a committed snapshot, and keeps the entries that follow it. Saves the
 * file, its WAL record and the commit index. The member's term becomes at least `termMin`.
 */
export async function recordSnapshot(
  context: Context,
  found: IntactWal,
  snapshot: LargeSnapshot,
  termMin: Term,
): Promise<void> {
  await saveSnapshotFile(context, snapshot)
  const saved = found.hardState
  const hardState: HardState = {
    term: term(Math.max(saved.term, termMin)),
    vote: termMin > saved.term ? NO_MEMBER : saved.vote,
    commit: logIndex(Math.max(saved.commit, snapshot.metadata.index)),
  }
  context.lock.releaseWal()
  const { wal } = Wal.open({ ...context.walOptions, from: found.record })
  try {
    await promisedVoid((done) => wal.saveSnapshot(snapshot.metadata, done))
    await promisedVoid((done) => wal.save({ hardState, entries: [], mustSync: true }, done))
  } finally {
    await promisedVoid((done) => wal.close(done))
  }
}

async function syncAndClose(engine: KeyValueEngine): Promise<void> {
  const batch = engine.batch()
  // An empty batch is not written. No key lies in this range.
  batch.delete(UNUSED_RANGE.start)
  await promisedVoid((done) => batch.write({ sync: true }, done))
  await promisedVoid((done) => engine.close(done))
}
