import type { CommitHistory } from './checkers/commit-history.js'
import type { Cluster } from './cluster.js'
import { loseDisk } from './disk-loss.js'
import { LinkFaults } from './link-faults.js'
import type { SimulatedNode } from './node.js'
import { Operator } from './operator.js'
import { FAULTS, type FaultKind } from './options.js'
import { BackupRestore } from './restored-backup.js'
import { REACHED_FAILPOINTS } from './simulated-seam.js'
import { DISK_BYTES } from './world/disk.js'
import type { Prng } from './world/prng.js'
import type { World } from './world/world.js'

/** A start with a migration takes about as long as this many disk operations. */
const MIGRATION_OPERATIONS = 25
/** The maximum time for which a disk is full, microseconds. */
const DISK_FULL_US_MAX = 5_000_000
/** How long a disk is stalled or slow, mean microseconds. */
const DISK_DELAY_MEAN_US = 3_000_000

/** Injects the faults in the run's options into the cluster, at random times. */
export class Nemesis {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #links: LinkFaults
  readonly #operator: Operator
  readonly #backups: BackupRestore
  #isStopped = false

  constructor(cluster: Cluster, commits: CommitHistory) {
    this.#cluster = cluster
    this.#backups = new BackupRestore(cluster, commits)
    this.#prng = cluster.world.prng.fork('nemesis')
    this.#links = new LinkFaults(cluster, this.#prng)
    this.#operator = new Operator(cluster)
  }

  start(): void {
    const { faults } = this.#cluster.options
    if (FAULTS.every((kind) => faults[kind] === 0)) return
    this.#later()
  }

  /** Stops injecting faults, and heals the network. The cluster heals the machines. */
  stop(): void {
    this.#isStopped = true
    const { network, options, seam } = this.#cluster
    network.healAll()
    network.unclogAll()
    for (const { diskDelays } of this.#cluster.nodes) diskDelays.heal()
    this.#cluster.sockets?.calm()
    seam.calm()
    this.#operator.keepFreeOfAlarms()
    network.options = {
      ...options.network,
      lossPerMille: 0,
      duplicatePerMille: 0,
      tornSnapshotPerMille: 0,
    }
  }

  #later(): void {
    const { world, options } = this.#cluster
    world.queue.after(this.#prng.skewed(options.faultMeanMs * 1000), () => {
      if (this.#isStopped) return
      const kind = this.#draw()
      if (this.#strike(kind)) {
        world.mark(kind)
        world.trace.event(98, kind)
      }
      this.#later()
    })
  }

  #draw(): FaultKind {
    const { faults } = this.#cluster.options
    let at = this.#prng.below(FAULTS.reduce((sum, kind) => sum + faults[kind], 0))
    for (const kind of FAULTS) {
      at -= faults[kind]
      if (at < 0) return kind
    }
    return 'crash'
  }

  #strike(kind: FaultKind): boolean {
    const cluster = this.#cluster
    const node = this.#prng.pick(cluster.nodes)
    const { member } = node
    switch (kind) {
      case 'crash':
      case 'power-loss':
        if (!node.isUp && !node.isBooting) return false
        cluster.crash(node, kind)
        return true
      case 'power-loss-all':
        for (const each of cluster.nodes) cluster.crash(each, 'power-loss')
        return true
      case 'stop':
        return this.#stop(node)
      case 'pause':
        return this.#pause(node)
      case 'partition':
        return this.#links.partition(false)
      case 'one-way-partition':
        return this.#links.partition(true)
      case 'isolate-leader': {
        const { leader } = cluster
        if (leader === undefined) return false
        this.#links.isolate(leader)
        return true
      }
      case 'firewall':
        return this.#links.reject(cluster.leader ?? node)
      case 'stalled-disk':
      case 'slow-disk':
        this.#delayDisk(this.#prng.pick([node, cluster.leader ?? node]), kind)
        return true
      case 'clog':
        return this.#links.clog()
      case 'swizzle-clog':
        return this.#links.swizzle()
      case 'crash-within':
        cluster.seam.arm(this.#prng.pick(REACHED_FAILPOINTS))
        return true
      case 'bit-flip':
      case 'garbage-sector':
      case 'misdirected-write':
      case 'bad-snapshot':
        return cluster.damage(node, kind)
      case 'damaged-store':
        return cluster.damageStore(node)
      case 'damaged-segment':
        return cluster.damageSegment(node)
      case 'lost-disk':
        return loseDisk(cluster, node, this.#prng)
      case 'migration':
        return this.#migrate(node)
      case 'restore-backup':
        return this.#backups.save(node)
      case 'disarm-alarm':
        return this.#operator.disarm()
      case 'replace-member':
        return cluster.replace(node)
      case 'add-learner':
        return cluster.grow()
      case 'move-leader':
        return this.#moveLeader()
      case 'defragment':
        if (member === undefined || !member.isServing || member.isDefragmenting) return false
        node.run(node.incarnation, () => member.defragment(() => undefined))
        return true
      case 'snapshot-now':
        if (member === undefined || !member.isServing) return false
        node.run(node.incarnation, () => member.snapshotNow())
        return true
      case 'failed-sync':
        if (!node.isUp) return false
        node.mayFail = true
        node.disk.failsNextWrite = true
        return true
      case 'failed-engine-write':
        if (!node.isUp) return false
        node.mayFail = true
        node.engines.failsNextWrite = true
        return true
      case 'disk-full':
        this.#fillDisk(node)
        return true
      case 'clock-step':
        node.clock.step(this.#prng.between(-10_000, 10_000))
        return true
      case 'check-hashes':
        return compareHashes(cluster)
    }
  }

  /** Another program takes the free space of one disk or of all, and sometimes all that is freed later too. */
  #fillDisk(chosen: SimulatedNode): void {
    const { nodes, world } = this.#cluster
    const isGreedy = this.#prng.perMille(250)
    const durationUs = this.#prng.below(DISK_FULL_US_MAX)
    for (const node of this.#prng.perMille(200) ? nodes : [chosen]) {
      // A start fails on a full disk, and so does creating a file if there is no space at all.
      node.mayRunOutOfSpace ||= isGreedy || !node.isUp
      if (isGreedy) node.disk.isFull = true
      else node.disk.fill(this.#prng.pick([0, this.#prng.below(DISK_BYTES / 8)]))
      world.queue.after(durationUs, () => node.disk.free())
    }
  }

  /** Restarts a member on a backend in data format 1, and mostly interrupts the migration. */
  #migrate(node: SimulatedNode): boolean {
    const cluster = this.#cluster
    if (!node.isUp || node.isStoreDamaged) return false
    cluster.crash(node, 'crash')
    if (!node.engines.rewriteInFormatOne()) return false
    cluster.restart(node)
    const { incarnation } = node
    const delayUs = this.#prng.below(MIGRATION_OPERATIONS * cluster.options.disk.latencyMeanUs)
    cluster.world.queue.after(delayUs, () => {
      if (node.incarnation !== incarnation || !node.isBooting) return
      cluster.world.mark('migration-interrupted')
      cluster.crash(node, this.#prng.pick(['crash', 'power-loss']))
    })
    return true
  }

  /** Stops the process gracefully. */
  #stop(node: SimulatedNode): boolean {
    const { member, incarnation } = node
    if (member === undefined || !node.isUp) return false
    // During a shutdown, a write no longer waits for disk space.
    node.mayRunOutOfSpace = true
    node.run(incarnation, () => member.life.prepareStop())
    node.run(incarnation, () =>
      member.life.stop(() => {
        this.#cluster.world.queue.after(1000, () => {
          if (node.incarnation === incarnation) this.#cluster.crash(node, 'crash')
        })
      }),
    )
    // A process that does not stop on its own is eventually killed, as an operator would do.
    this.#cluster.world.queue.after(8_000_000, () => {
      if (node.incarnation === incarnation) this.#cluster.crash(node, 'crash')
    })
    return true
  }

  #pause(node: SimulatedNode): boolean {
    if (!node.isUp || node.isPaused) return false
    const { incarnation } = node
    node.pause()
    this.#cluster.world.queue.after(this.#prng.skewed(1_500_000), () => {
      // A member outside the core stays paused for as long as the core runs alone.
      const isKept = this.#cluster.outside.has(node)
      if (node.incarnation === incarnation && !isKept) node.resume()
    })
    return true
  }

  #delayDisk({ diskDelays }: SimulatedNode, kind: 'stalled-disk' | 'slow-disk'): void {
    if (kind === 'stalled-disk') diskDelays.stall()
    else diskDelays.slowDown(this.#prng)
    this.#cluster.world.queue.after(this.#prng.skewed(DISK_DELAY_MEAN_US), () => {
      if (!this.#isStopped) diskDelays.heal()
    })
  }

  #moveLeader(): boolean {
    const { leader } = this.#cluster
    const member = leader?.member
    if (leader === undefined || member === undefined) return false
    const target = this.#prng.pick(member.membership.members())
    leader.run(leader.incarnation, () => member.moveLeader(target.id, () => undefined))
    return true
  }
}

/**
 * Requests each member's hash at the newest revision that all have, and at their compaction
 * revisions, whose hashes they computed before deleting the rows. Equal compactions must have equal
 * hashes.
 */
export function compareHashes(cluster: Cluster): boolean {
  const askable = cluster.nodes.filter(({ isUp, member }) => isUp && member?.isServing === true)
  const newest = Math.min(...askable.map(({ member }) => member?.currentRevision ?? 0))
  if (askable.length < 2 || newest < 1) return false
  const compacted = askable.map(({ member }) => member?.store.compactedRevision ?? 0)
  const revisions = new Set([newest, ...compacted.filter((at) => at >= 1 && at <= newest)])
  for (const revision of revisions) compareHashesAt(cluster.world, askable, revision)
  return true
}

function compareHashesAt(world: World, nodes: readonly SimulatedNode[], at: number): void {
  const found = new Map<number, { readonly hash: number; readonly place: number }>()
  for (const node of nodes) {
    const { store } = node.member ?? {}
    node.run(node.incarnation, () => {
      const live = store?.range({ key: '\0', end: '\0', revision: at, isCountOnly: true })
      // As in etcd, the hash of a revision without a live key depends on the progress of
      // compaction.
      if (live?.kind !== 'range' || live.count === 0) return
      store?.hashKv(at, ({ hash, compactRevision }) => {
        const other = found.get(compactRevision)
        world.mark('hash-compared')
        if (other !== undefined && other.hash !== hash)
          world.fail(
            'equal-hash',
            `members ${other.place} and ${node.place} differ at revision ${at}, compacted ${compactRevision}`,
          )
        found.set(compactRevision, { hash, place: node.place })
      })
    })
  }
}
