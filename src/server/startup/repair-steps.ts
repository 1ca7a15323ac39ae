/** Steps shared by the startup repairs. Each leaves files that a normal start accepts. */
import { NO_MEMBER, term } from '../../base/ids.js'
import { EntryReplay } from '../../member/apply/entry-replay.js'
import { type BackendPosition, readBackendPosition } from '../../member/compose/backend-position.js'
import { restoreState } from '../../member/compose/restore-state.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { ReplicatedState } from '../../member/replicated-state.js'
import { PasswordThreads } from '../../platform/passwords/password-threads.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import { rowsOf } from '../../store/backend/backend-view.js'
import { UNUSED_RANGE } from '../../store/backend/buckets.js'
import { promisedVoid } from '../../store/backend/promised.js'
import type { Wal } from '../../store/wal/wal.js'
import { ConfState, type Entry, type HardState, type Snapshot } from '../../wire/raftpb.js'
import { memberSettingsOf } from './member-settings.js'
import { hashSeedOf, type StartupContext } from './phases.js'

export async function positionOf(engine: KeyValueEngine): Promise<BackendPosition> {
  const frozen = engine.snapshot()
  try {
    return await readBackendPosition((bucket) => rowsOf(engine, bucket, frozen))
  } finally {
    frozen.close()
  }
}

export interface OfflineReplay extends Pick<StartPoint, 'clusterId' | 'snapshot'> {
  readonly engine: KeyValueEngine
  /** Committed entries that continue the snapshot. */
  readonly entries: readonly Entry[]
  /** Runs after the last entry, while the backend can still be changed. */
  readonly finish?: (state: ReplicatedState) => void
}

/** Applies entries without a member, then syncs and closes the engine. */
export async function replayOffline(
  { clock, config, entropy, log, memory, timers }: StartupContext,
  { clusterId, engine, entries, finish, snapshot }: OfflineReplay,
): Promise<ReplicatedState> {
  const state = await restoreState({
    engine,
    clusterId,
    v2State: snapshot?.data,
    hashSeed: hashSeedOf(entropy),
    settings: memberSettingsOf(config, memory),
    defer: (task) => timers.soon(task),
    // The next flush fails with the same error.
    onBackendFailure: () => undefined,
  })
  const passwords = new PasswordThreads({ cost: config.bcryptCost })
  try {
    const confState = snapshot?.metadata.confState ?? ConfState.create({})
    const replay = new EntryReplay({ state, confState, clock, scheduler: timers, passwords, log })
    for (const entry of entries) await replay.apply(entry)
    finish?.(state)
  } finally {
    await passwords.close()
  }
  await promisedVoid((done) => state.backend.close(done))
  return state
}

/**
 * Saves a snapshot of the synced backend so that startup resumes from it: first the file, then the
 * WAL record, then the commit index. After a crash between these steps, the snapshot is ignored and
 * the repair is repeated.
 */
export async function saveStartSnapshot(
  { snapshots }: Pick<StartupContext, 'snapshots'>,
  { wal, hardState }: { readonly wal: Wal; readonly hardState: HardState },
  snapshot: Snapshot,
): Promise<void> {
  const { metadata } = snapshot
  await promisedVoid((done) => snapshots.save(snapshot, done))
  await promisedVoid((done) => wal.saveSnapshot(metadata, done))
  const raised: HardState = {
    term: term(Math.max(hardState.term, metadata.term)),
    vote: metadata.term > hardState.term ? NO_MEMBER : hardState.vote,
    commit: hardState.commit > metadata.index ? hardState.commit : metadata.index,
  }
  await promisedVoid((done) => wal.save({ hardState: raised, entries: [], mustSync: true }, done))
}

/** Syncs and closes an engine: a snapshot must not be ahead of what survives a power loss. */
export async function syncAndClose(engine: KeyValueEngine): Promise<void> {
  const batch = engine.batch()
  // An empty batch is not written. No key lies in this range.
  batch.delete(UNUSED_RANGE.start)
  await promisedVoid((done) => batch.write({ sync: true }, done))
  await promisedVoid((done) => engine.close(done))
}
