import { wholeBytes } from '../../../src/base/bytes/large-bytes.js'
import type { ClusterId } from '../../../src/base/ids.js'
import { EntryReplay } from '../../../src/member/apply/entry-replay.js'
import { openLive, stageSnapshot } from '../../../src/member/compose/engine-lifecycle.js'
import { restoreState } from '../../../src/member/compose/restore-state.js'
import type { CapturedSnapshot } from '../../../src/member/snapshot/snapshotter.js'
import type { Log } from '../../../src/ports/log.js'
import type { SnapshotBody } from '../../../src/ports/peer-network.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import type { Snapshot } from '../../../src/wire/raftpb.js'
import type { CommitHistory } from './checkers/commit-history.js'
import type { Cluster } from './cluster.js'
import type { SimulatedNode } from './node.js'
import { readAt } from './report/describe-store.js'
import { SimulatedEngines } from './world/engine.js'
import { SimulatedPasswords } from './world/passwords.js'
import type { Prng } from './world/prng.js'

/** The duration of an event-loop iteration on the operator's machine, microseconds. */
const TURN_US = 10
/** The maximum time for which the cluster runs before the backup is restored, microseconds. */
const WAIT_US = 10_000_000

const silent: Log = {
  isDebugEnabled: false,
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
}

/**
 * An operator backs up a member, and later restores the backup on a separate machine, replaying the
 * log up to a revision. The result must be exactly the history up to that revision.
 */
export class BackupRestore {
  readonly #cluster: Cluster
  readonly #commits: CommitHistory
  readonly #prng: Prng

  constructor(cluster: Cluster, commits: CommitHistory) {
    this.#cluster = cluster
    this.#commits = commits
    this.#prng = cluster.world.prng.fork('backups')
  }

  /** Starts a backup of a member. Returns false if that is not possible now. */
  save(node: SimulatedNode): boolean {
    const { incarnation, member } = node
    if (!node.isUp || member?.isServing !== true) return false
    node.run(incarnation, () => {
      let place: CapturedSnapshot | undefined
      member.backend.whole.openSnapshot(
        (_failure, store) => {
          if (store === undefined) return
          if (place === undefined) store.body.close()
          else {
            place.encode((failure, snapshot) => {
              if (snapshot === undefined) throw failure
              void this.#copy(store.body, { ...snapshot, data: wholeBytes(snapshot.data) })
            })
          }
        },
        () => {
          // After a restart the backend may be ahead of the replayed entries.
          if (member.backend.consistentIndex <= member.appliedIndex) place = member.snapshot()
        },
      )
    })
    return true
  }

  /** If the member exits meanwhile, the copy never completes and is not used. */
  async #copy(body: SnapshotBody, place: Snapshot): Promise<void> {
    const { world } = this.#cluster
    const engines = new SimulatedEngines((task) => world.queue.after(TURN_US, task))
    try {
      await stageSnapshot(engines.ofProcess(), place.metadata.index, chunksOf(body))
    } catch {
      return
    }
    world.queue.after(this.#prng.below(WAIT_US), () => {
      this.#restore(engines, place).catch((error: unknown) =>
        world.fail('restored-backup', `the backup of entry ${place.metadata.index}: ${error}`),
      )
    })
  }

  async #restore(engines: SimulatedEngines, place: Snapshot): Promise<void> {
    const { options, world } = this.#cluster
    const { committed, model } = this.#commits
    const { index, confState } = place.metadata
    const { electionTicks, leaseCheckpoints, tickMs } = options.member
    const later = (delayMs: number, work: () => void) => world.queue.after(delayMs * 1000, work)
    const soon = (work: () => void): void => {
      world.queue.after(TURN_US, work)
    }
    const state = await restoreState({
      engine: await openLive(engines.ofProcess(), index),
      clusterId: 0n as ClusterId,
      v2State: place.data,
      settings: {
        learnersMax: 1,
        electionTimeoutMs: tickMs * electionTicks,
        leaseCheckpoints,
        leaseCheckpointsPersist: leaseCheckpoints,
        quotaBytes: Number.POSITIVE_INFINITY,
        backendBatchChangesMax: options.member.backendBatchChangesMax,
      },
      hashSeed: { low: 1, high: 2 },
      defer: soon,
      onBackendFailure: (failure) => world.fail('restored-backup', String(failure)),
    })
    const replay = new EntryReplay({
      state,
      confState,
      log: silent,
      scheduler: { soon, next: soon, later },
      clock: { monotonicMs: () => world.nowUs / 1000, wallMs: () => world.nowUs / 1000 },
      passwords: new SimulatedPasswords('backup', later),
    })
    const { store } = state
    const wanted =
      store.currentRevision + this.#prng.below(model.revision - store.currentRevision + 1)
    for (
      let at = index + 1;
      at <= this.#commits.playedIndex && store.currentRevision < wanted;
      at += 1
    ) {
      const entry = committed[at]?.entry
      if (entry !== undefined) await replay.apply(entry)
    }
    const found = readAt({ store }, wanted)
    if (store.currentRevision !== wanted || found !== model.describeRange(wanted)) {
      const expected = `the history ${model.describeRange(wanted)}`
      const message = `a backup has at ${wanted} (${store.currentRevision}) ${found}, ${expected}`
      world.fail('restored-backup', message)
    }
    world.mark('backup-restored')
    await promisedVoid((done) => state.backend.close(done))
  }
}

async function* chunksOf(body: SnapshotBody): AsyncGenerator<Uint8Array> {
  try {
    for (;;) {
      const chunk = await body.next()
      if (chunk === undefined) return
      yield chunk
    }
  } finally {
    body.close()
  }
}
