import { randomInt } from 'node:crypto'
import type { ClusterId, Revision } from '../../../base/ids.js'
import { progressLine } from '../../../cli/progress-line.js'
import { EntryReplay } from '../../../member/apply/entry-replay.js'
import { restoreState } from '../../../member/compose/restore-state.js'
import type { ReplicatedState } from '../../../member/replicated-state.js'
import { LevelEngines } from '../../../platform/leveldb/level-engines.js'
import { PasswordThreads } from '../../../platform/passwords/password-threads.js'
import { eventLoopScheduler, systemClock } from '../../../platform/system.js'
import type { KeyValueEngine } from '../../../ports/key-value-engine.js'
import type { Log } from '../../../ports/log.js'
import { copyDatabase } from '../../../server/datadir/copy-database.js'
import { LIVE } from '../../../store/backend/engine-names.js'
import { migratedEngine } from '../../../store/backend/migrate-backend.js'
import { promised, promisedVoid } from '../../../store/backend/promised.js'
import { ConfState, type Entry, type Snapshot } from '../../../wire/raftpb.js'

/** Number of changes per backend commit, as in a member. */
const BATCH_CHANGES_MAX = 10_000
/** A member's default. The minimum lease TTL is derived from it. */
const ELECTION_TIMEOUT_MS = 1000
const LEARNERS_MAX = 1_000_000
/** The original cluster id is irrelevant: the backend will belong to a new cluster. */
const NO_CLUSTER = 0n as ClusterId

interface ReplayBase {
  /** The bbolt file to start from; undefined if the backend is already in the directory. */
  readonly path: string | undefined
  /** Membership and v2 keys as of the same entry or an earlier one; undefined if there are none. */
  readonly snapshot: Snapshot | undefined
}

/** A standalone backend to which Raft log entries are applied, as a member would apply them. */
export class ReplayedStore {
  readonly #engines: LevelEngines
  readonly #state: ReplicatedState
  readonly #replay: EntryReplay
  readonly #passwords = new PasswordThreads({ cost: 10 })
  #failure: Error | undefined

  private constructor(
    parts: { readonly engines: LevelEngines; readonly state: ReplicatedState },
    { snapshot }: ReplayBase,
    log: Log,
  ) {
    this.#engines = parts.engines
    this.#state = parts.state
    this.#replay = new EntryReplay({
      state: parts.state,
      log,
      confState: snapshot?.metadata.confState ?? ConfState.create({}),
      clock: systemClock,
      scheduler: eventLoopScheduler,
      passwords: this.#passwords,
    })
  }

  /**
   * Opens the backend in `directory`, and migrates it if it has data format 1. With `base.path`,
   * imports that file; the directory must be empty.
   */
  static async open(directory: string, base: ReplayBase, log: Log): Promise<ReplayedStore> {
    const engines = new LevelEngines(directory)
    if (base.path !== undefined) {
      const { show: onProgress, end } = progressLine('loading the snapshot')
      const copy = { engines, to: LIVE, onProgress }
      await copyDatabase(base.path, { ...copy, indexOf: (found) => found }).finally(end)
    }
    const opened = await promised<KeyValueEngine>((done) => engines.open(LIVE, done))
    const engine = await migratedEngine(engines, opened, {})
    let replayed: ReplayedStore | undefined
    const state = await restoreState({
      engine,
      clusterId: NO_CLUSTER,
      v2State: base.snapshot?.data,
      settings: {
        electionTimeoutMs: ELECTION_TIMEOUT_MS,
        learnersMax: LEARNERS_MAX,
        leaseCheckpoints: true,
        leaseCheckpointsPersist: true,
        quotaBytes: Number.POSITIVE_INFINITY,
        backendBatchChangesMax: BATCH_CHANGES_MAX,
      },
      hashSeed: { low: randomInt(2 ** 32), high: randomInt(2 ** 32) },
      defer: (task) => setImmediate(task),
      onBackendFailure: (failure) => {
        if (replayed !== undefined) replayed.#failure = failure
      },
    })
    replayed = new ReplayedStore({ engines, state }, base, log)
    return replayed
  }

  get state(): ReplicatedState {
    return this.#state
  }

  get revision(): Revision {
    return this.#state.store.currentRevision
  }

  /** The v2 store in snapshot format. */
  get v2State(): Uint8Array {
    return this.#state.v2.saveNoCopy()
  }

  /** Applies the next entry. Throws if it cannot be applied or written. */
  async apply(entry: Entry): Promise<void> {
    await this.#replay.apply(entry)
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Commits pending changes and closes the backend. */
  async close(): Promise<void> {
    await this.#passwords.close()
    await promisedVoid((done) => this.#state.backend.close(done))
    await this.#engines.close()
  }
}
