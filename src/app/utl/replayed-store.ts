import { randomInt } from 'node:crypto'
import type { ClusterId, Revision } from '../../base/ids.js'
import { promised, promisedVoid } from '../../member/compose/promised.js'
import { restoreState } from '../../member/compose/restore-state.js'
import { EntryReplay } from '../../member/entry-replay.js'
import type { ReplicatedState } from '../../member/replicated-state.js'
import { LevelEngines } from '../../platform/leveldb/level-engine.js'
import { PasswordThreads } from '../../platform/password-threads.js'
import { systemClock, turnScheduler } from '../../platform/system.js'
import type { KeyValueEngine } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import { LIVE } from '../../store/backend/engine-names.js'
import { ConfState, type Entry, type Snapshot } from '../../wire/raftpb.js'
import { copyDatabase } from '../daemon/copy-database.js'

/** Changes after which the store is written; as a member does it. */
const BATCH_CHANGES_MAX = 10_000
/** As a member has it by default: what leases last at least follows from it. */
const ELECTION_TIMEOUT_MS = 1000
const LEARNERS_MAX = 1_000_000
/** What the store was of does not matter: it becomes that of a new cluster. */
const NO_CLUSTER = 0n as ClusterId

export interface ReplayBase {
  /**
   * The database file that the entries go on from; undefined = the store is in the folder already.
   */
  readonly path: string | undefined
  /** Membership and v2 keys as of the same entry, or an earlier one; undefined = of none. */
  readonly snapshot: Snapshot | undefined
}

/** A store that entries of the log are applied to, as a member does, but without any other. */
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
      scheduler: turnScheduler,
      passwords: this.#passwords,
    })
  }

  /** Copies a database file into a store in this folder, which must be empty then. */
  static async open(folder: string, base: ReplayBase, log: Log): Promise<ReplayedStore> {
    const engines = new LevelEngines(folder, log)
    if (base.path !== undefined)
      await copyDatabase(base.path, { engines, to: LIVE, indexOf: (found) => found })
    const engine = await promised<KeyValueEngine>((done) => engines.open(LIVE, done))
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

  get revision(): Revision {
    return this.#state.store.currentRevision
  }

  /** The v2 tree, as snapshots have it. */
  get v2State(): Uint8Array {
    return this.#state.v2.saveNoCopy()
  }

  /** Applies the next entry. Throws when it cannot be applied, or not be written. */
  async apply(entry: Entry): Promise<void> {
    await this.#replay.apply(entry)
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Writes what is left, and closes the store. */
  async close(): Promise<void> {
    await this.#passwords.close()
    await promisedVoid((done) => this.#state.backend.close(done))
    await this.#engines.close()
  }
}
