/** A cluster without Raft, whose members write backups with the real scheduler and WAL archive. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { Metrics } from '../../src/api/ops/metrics.js'
import { BackupEncoder } from '../../src/backup/backup-encoder.js'
import { LastSnapshot } from '../../src/backup/last-snapshot.js'
import { BackupScheduler } from '../../src/backup/scheduler/backup-scheduler.js'
import { WalArchive } from '../../src/backup/wal-archive.js'
import {
  type ClusterId,
  logIndex,
  memberId,
  type Revision,
  requestId,
  term,
} from '../../src/base/ids.js'
import { ReplayedStore } from '../../src/cmd/etcdutl/backend/replayed-store.js'
import type { CapturedSnapshot } from '../../src/member/snapshot/snapshotter.js'
import { InternalRaftRequest } from '../../src/wire/raft-request.js'
import { ConfChange, ConfState, Entry, Snapshot } from '../../src/wire/raftpb.js'
import { CompactionRequest, DeleteRangeRequest, PutRequest } from '../../src/wire/rpc.js'
import { MemoryLog } from '../api/v2/memory-log.js'
import { FaultyTarget } from './faulty-target.js'

/** The model: the keys and the revision after one entry. */
export interface State {
  readonly revision: number
  readonly keys: Readonly<Record<string, string>>
}

/** What all clusters of a history share. */
export interface World {
  readonly directory: string
  readonly backupDir: string
  nowMs: number
  /** The last number used for a request or a data directory. */
  serial: number
}

export interface Encoding {
  readonly encoder: BackupEncoder
  readonly recipients: readonly string[]
}

export const encodingFor = (recipients: readonly string[], isCompressed = false): Encoding => ({
  encoder: new BackupEncoder({ isCompressed, recipients }),
  recipients,
})

/** The loss window that a running member reports. */
export async function lossSecondsOf({ running }: SimulatedMember): Promise<number> {
  const text = (await running?.metrics.text()) ?? ''
  return Number(/^etcd_server_backup_loss_window_seconds (\S+)$/m.exec(text)?.[1])
}

export interface SimulatedMember {
  /** As in file names. */
  readonly id: string
  /** A change takes effect at the next restart. */
  encoding: Encoding
  readonly target: FaultyTarget
  readonly retention: number
  readonly intervalMs: number
  /** Undefined while the member is down. */
  running:
    | {
        readonly archive: WalArchive
        readonly scheduler: BackupScheduler
        readonly metrics: Metrics
      }
    | undefined
  /** When the entries in its files were applied, by index. */
  readonly appliedMs: Map<number, number>
}

export class SimulatedCluster {
  readonly members: SimulatedMember[] = []
  /** By entry index. Index 1 is the initial state. */
  readonly states: State[]
  readonly #entries: Entry[] = []
  readonly #world: World
  readonly #store: ReplayedStore

  private constructor(world: World, store: ReplayedStore, initial: State) {
    this.#world = world
    this.#store = store
    this.states = [initial, initial]
  }

  /** Starts empty, or from a restored database that has the given state. */
  static async start(world: World, from?: { readonly path: string; readonly state: State }) {
    world.serial += 1
    const directory = join(world.directory, `store-${world.serial}`)
    mkdirSync(directory)
    const base = { path: from?.path, snapshot: undefined }
    const store = await ReplayedStore.open(directory, base, new MemoryLog())
    const cluster = new SimulatedCluster(world, store, from?.state ?? { revision: 1, keys: {} })
    await cluster.write('first', 'x')
    return cluster
  }

  get lastIndex(): number {
    return this.states.length - 1
  }

  /** All clusters have the same member ids, as after a restore with the same flags. */
  addMember(encoding: Encoding, retention: number, intervalMs = 1, first = 2): SimulatedMember {
    this.#world.serial += 1
    const id = `a${this.members.length}.${String(this.#world.serial).padStart(8, '0')}`
    const target = new FaultyTarget(this.#world.backupDir, id)
    const member = {
      id,
      encoding,
      target,
      retention,
      intervalMs,
      running: undefined,
      appliedMs: new Map(),
    }
    this.members.push(member)
    this.restart(member, first)
    return member
  }

  /** Starts a member that applies the entries from `first` on. Skipping some leaves a gap. */
  restart(member: SimulatedMember, first: number): void {
    const { id: memberId, encoding, target, retention, intervalMs } = member
    const { encoder, recipients } = encoding
    const world = this.#world
    const wallMs = (): number => world.nowMs
    const lastSnapshot = new LastSnapshot(join(world.directory, `${memberId}.last`), recipients)
    const shared = { target, encoder, memberId, log: new MemoryLog(), metrics: new Metrics() }
    const archive = new WalArchive({
      ...shared,
      clusterId: 1n as ClusterId,
      positionPath: join(world.directory, memberId),
      logEnd: logIndex(this.lastIndex),
      clock: { wallMs, steadyMs: wallMs, machine: () => ({ boot: 'b', upMs: wallMs() }) },
    })
    const store = this.#store
    const index = () => logIndex(this.lastIndex)
    const saved = {
      get appliedIndex() {
        return index()
      },
      get currentRevision() {
        return store.revision
      },
      backend: store.state.backend,
      state: store.state,
      membership: store.state.membership,
      snapshot: (): CapturedSnapshot => {
        const metadata = { confState: ConfState.create({}), index: index(), term: term(1) }
        const snapshot = Snapshot.create({ data: store.v2State, metadata })
        return {
          metadata,
          v2: store.state.v2.freeze(),
          encode: (done) => done(undefined, snapshot),
        }
      },
    }
    const scheduler = new BackupScheduler(
      { intervalMs, logIntervalMs: 60_000, retention },
      { ...shared, archive, lastSnapshot, wallMs, member: saved },
    )
    member.running = { archive, scheduler, metrics: shared.metrics }
    for (const entry of this.#entries) if (entry.index >= first) this.#archive(member, entry)
  }

  /** Puts a key, or deletes it if there is no value. */
  async write(name: string, value: string | undefined): Promise<void> {
    const before = this.states[this.lastIndex] ?? { revision: 0, keys: {} }
    const { [name]: old, ...keys } = before.keys
    const isChange = value !== undefined || old !== undefined
    this.states.push({
      revision: before.revision + Number(isChange),
      keys: value === undefined ? keys : { ...keys, [name]: value },
    })
    this.#world.serial += 1
    const key = Buffer.from(name)
    const data = InternalRaftRequest.encode({
      header: { ID: requestId(BigInt(this.#world.serial)), username: '', authRevision: 0 },
      ...(value === undefined
        ? { deleteRange: DeleteRangeRequest.create({ key }) }
        : { put: PutRequest.create({ key, value: Buffer.from(value) }) }),
    })
    await this.#commit('EntryNormal', data)
  }

  async compact(revision: number): Promise<void> {
    this.states.push(...this.states.slice(-1))
    this.#world.serial += 1
    const data = InternalRaftRequest.encode({
      header: { ID: requestId(BigInt(this.#world.serial)), username: '', authRevision: 0 },
      compaction: CompactionRequest.create({ revision: revision as Revision }),
    })
    await this.#commit('EntryNormal', data)
  }

  /** Records a member as removed: on request, or as `--force-new-cluster` does. */
  async remove(member: SimulatedMember, how: 'requested' | 'forced'): Promise<void> {
    member.running = undefined
    const nodeId = memberId(BigInt(`0x${member.id.split('.')[0]}`))
    const id = how === 'forced' ? 0n : 1n
    // The membership is empty otherwise.
    const context = Buffer.from(`{"id":${nodeId},"peerURLs":["http://a:1"],"isLearner":true}`)
    for (const type of ['ConfChangeAddLearnerNode', 'ConfChangeRemoveNode'] as const) {
      this.states.push(...this.states.slice(-1))
      await this.#commit('EntryConfChange', ConfChange.encode({ id, type, nodeId, context }))
    }
  }

  async #commit(type: Entry['type'], data: Uint8Array): Promise<void> {
    const entry = Entry.create({ type, index: logIndex(this.lastIndex), term: term(1), data })
    this.#entries.push(entry)
    await this.#store.apply(entry)
    for (const member of this.members) this.#archive(member, entry)
  }

  #archive({ running, appliedMs }: SimulatedMember, entry: Entry): void {
    if (running === undefined || entry.index <= running.archive.last) return
    appliedMs.set(entry.index, this.#world.nowMs)
    running.archive.append(entry)
  }

  close(): Promise<void> {
    return this.#store.close()
  }
}
