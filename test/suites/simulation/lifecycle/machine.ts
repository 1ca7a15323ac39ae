import { idToHex } from '../../../../src/base/ids.js'
import { parseServerConfig } from '../../../../src/config/parse-config.js'
import type { ServerConfig } from '../../../../src/config/server-config.js'
import type { JoinPorts } from '../../../../src/join/join-ports.js'
import { PeerCallers } from '../../../../src/join/peer-callers.js'
import { promoteWhenCaughtUp } from '../../../../src/join/promotion.js'
import { setAside } from '../../../../src/join/removed-member-data.js'
import { makeDurableDirectory } from '../../../../src/member/compose/durable-directory.js'
import type { StartPoint } from '../../../../src/member/compose/start-point.js'
import type { Member } from '../../../../src/member/member.js'
import type { Log } from '../../../../src/ports/log.js'
import type { WalLocation } from '../../../../src/server/bootstrap/find-start.js'
import { persistForcedCluster } from '../../../../src/server/bootstrap/force-new-cluster.js'
import { BootstrapError } from '../../../../src/server/lifecycle/bootstrap-error.js'
import { RecoveryError } from '../../../../src/server/recovery/recovery-error.js'
import { writeRepairs } from '../../../../src/server/recovery/repair-history.js'
import type { Cluster } from '../cluster.js'
import { DATA_DIRECTORY, type SimulatedNode } from '../node.js'
import { damage } from '../world/damage.js'
import type { Prng } from '../world/prng.js'
import { type Listener, simulatedJoinPorts } from './join-ports.js'
import type { StartupSteps } from './startup-steps.js'

/** The beginnings of the errors with which a start may fail. Each tells the operator what to do. */
const REFUSALS = ['cannot join ', '--force-new-cluster cannot be used']

export interface MachineContext {
  readonly cluster: Cluster
  readonly machines: readonly Machine[]
  readonly initialCount: number
  readonly steps: StartupSteps
  /** A process has passed every check, and its member is about to run. */
  readonly onStarted: (machine: Machine, start: StartPoint) => void
}

/** Every machine gets the same `--initial-cluster` and `--join`, as the pods of a StatefulSet do. */
function configOf(
  { name, peerUrls }: SimulatedNode,
  nodes: readonly SimulatedNode[],
  initialCount: number,
): ServerConfig {
  const initial = nodes.slice(0, initialCount).map((node) => `${node.name}=${node.peerUrls}`)
  const argv = [
    `--name=${name}`,
    '--data-dir=/data',
    '--listen-peer-urls=http://0.0.0.0:2380',
    '--listen-client-urls=http://0.0.0.0:2379',
    `--initial-advertise-peer-urls=${peerUrls}`,
    `--advertise-client-urls=http://${name}:2379`,
    `--initial-cluster=${initial}`,
    `--join=${nodes.flatMap((node) => node.peerUrls)}`,
    '--enable-v2=false',
  ]
  const outcome = parseServerConfig(argv, {}, () => new Uint8Array(0))
  if (outcome.kind !== 'run') throw new Error(JSON.stringify(outcome))
  return outcome.config
}

/** A node whose processes start from flags, in the order of `EtcdServer.start`. */
export class Machine implements Listener {
  readonly node: SimulatedNode
  readonly #context: MachineContext
  readonly #config: ServerConfig
  bootstrapStatus: string | undefined
  isServingClients = false
  /** Whether a member has served clients from the current data directory. */
  hasData = false
  /** When the data directory was last emptied. */
  emptiedUs = 0
  /** The supervisor does not start a process before this time. */
  heldUntilUs = 0
  /** The member exited because it was removed, and its data is still there. */
  isRemoved = false
  #callers = new PeerCallers()
  #remoteUrls: readonly string[] = []

  constructor(node: SimulatedNode, context: MachineContext) {
    this.node = node
    this.#context = context
    this.#config = configOf(node, context.cluster.nodes, context.initialCount)
    node.mayBeRemoved = true
  }

  /** The URLs that the running member dials. */
  get peerUrls(): readonly string[] {
    const { member } = this.node
    return member === undefined ? [] : [...member.membership.peerUrls(), ...this.#remoteUrls]
  }

  start({ forceNewCluster = false } = {}): void {
    const { node } = this
    if (!node.isDown) return
    const config = { ...this.#config, forceNewCluster }
    let ports: JoinPorts | undefined
    const portsOfProcess = (): JoinPorts =>
      (ports ??= simulatedJoinPorts(this.#context.cluster, node, this.#context.machines))
    this.#callers = new PeerCallers()
    node.onDeath(() => {
      this.bootstrapStatus = undefined
      this.isServingClients = false
    })
    node.boot({
      kind: 'flags',
      startup: {
        findStart: (place) =>
          this.#refusable(() => this.#findStart(config, place, portsOfProcess())),
        beforeRunning: (member, start) =>
          this.#refusable(() => this.#beforeRunning(config, member, start)),
        onPublished: (member) => this.#onPublished(member, portsOfProcess()),
        onRemoved: () => this.#onRemoved(),
      },
    })
  }

  wipe(): void {
    this.node.wipe()
    this.#onEmptied()
  }

  loseSnapshotFiles(): void {
    const { disk } = this.node
    const directory = `${DATA_DIRECTORY}/snap`
    if (disk.stat(directory) === undefined) return
    for (const name of disk.list(directory))
      if (name.endsWith('.snap')) disk.remove(`${directory}/${name}`)
    disk.syncDirectory(directory)
  }

  /** Flips a bit in the WAL. The operator forgets earlier repairs, whose number is limited. */
  corruptWal(prng: Prng): void {
    const { node } = this
    node.isDamaged ||= damage(node.disk, 'bit-flip', prng)
    if (node.isDamaged) writeRepairs({ disk: node.disk, dataDir: this.#config.dataDir }, [])
  }

  /** What the peer transport of `from` does when it dials this machine's peer URL. */
  onDialed(from: SimulatedNode): void {
    const { member, events } = this.node
    if (from.member === undefined) return
    const { clusterId, id } = from.member
    if (this.node.isBooting) {
      const headers = { 'x-etcd-cluster-id': idToHex(clusterId), 'x-peerurls': `${from.peerUrls}` }
      this.#callers.record('/raft/stream', headers)
    } else if (member?.clusterId === clusterId && events?.isRemoved(id) === true)
      from.run(from.incarnation, () => from.events?.removedFromCluster())
  }

  async #findStart(
    config: ServerConfig,
    place: WalLocation,
    ports: JoinPorts,
  ): Promise<StartPoint> {
    const { steps } = this.#context
    const { node } = this
    const publishBootstrapStatus = (status: string): void => {
      this.bootstrapStatus = status
    }
    const peerCallers = () => this.#callers.all
    const flags = steps.planSettingsOf(config, node.clock.wallMs())
    // Recovery inspects the files once more after the wait, and only then sets them aside.
    const warn: Log['warn'] = (message, fields) => {
      place.log.warn(message, fields)
      if (message.endsWith('its data were set aside')) this.#onSetAside('corrupt-member-replaced')
    }
    const watched = { ...place, log: { ...place.log, warn } }
    const known = await node.recover(watched, flags, async (membership, wait) => {
      if (config.join === undefined) throw new Error('every machine has --join')
      const start = { ...place, config, join: config.join, publishBootstrapStatus, peerCallers }
      return steps.createJoining(start, ports).awaitReplaceable(membership, wait)
    })
    makeDurableDirectory(node.disk, `${DATA_DIRECTORY}/snap`)
    return steps.findStart(
      {
        ...place,
        config,
        calls: { dialTimeoutMs: 1000, timeoutMs: 5000 },
        resolveHost: async (host) => host,
        publishBootstrapStatus,
        peerCallers,
        beginJoining: async (start) => steps.createJoining(start, ports),
        fetchMembers: (urls, { timeoutMs }) => ports.fetchMembers(urls, timeoutMs),
      },
      known,
    )
  }

  async #beforeRunning(config: ServerConfig, member: Member, start: StartPoint): Promise<void> {
    this.#context.steps.assertStateCanRun(member, start, config)
    if (start.forcedAfter !== undefined) await persistForcedCluster(start, this.node.logPlace.log)
    this.bootstrapStatus = undefined
    this.node.clusterId = start.clusterId
    this.#remoteUrls = start.remotes.flatMap(({ peerUrls }) => peerUrls)
    this.#context.onStarted(this, start)
  }

  /** A start that fails with advice for the operator ends the process; any other error is a bug. */
  async #refusable<Result>(step: () => Promise<Result>): Promise<Result> {
    const { node } = this
    const { incarnation } = node
    try {
      return await step()
    } catch (error) {
      const message = error instanceof Error ? error.message : ''
      // The backend of a removed member does not list that member, so no snapshot can be rebuilt.
      const isExpected =
        error instanceof BootstrapError ||
        REFUSALS.some((start) => message.startsWith(start)) ||
        (error instanceof RecoveryError &&
          (node.isDamaged || (this.isRemoved && error.code === 'SNAPSHOT_MISSING')))
      if (isExpected && incarnation === node.incarnation) {
        this.#context.cluster.world.trace.note(node.place, () => `fails to start: ${message}`)
        node.kill('crash')
        if (error instanceof RecoveryError || message.includes('replace this member')) this.wipe()
      }
      throw error
    }
  }

  #onPublished(member: Member, { sleep }: JoinPorts): void {
    this.isServingClients = true
    this.hasData = true
    const { incarnation, logPlace } = this.node
    const isEnding = (): boolean => incarnation !== this.node.incarnation
    void promoteWhenCaughtUp({ member, log: logPlace.log, isEnding, sleep })
  }

  /** As in `startOrRejoin`: only a member that has not served clients yet gives up its data. */
  #onRemoved(): void {
    const { node } = this
    this.isRemoved = true
    if (this.isServingClients) return
    node.onDeath(() => {
      if (node.disk.stat(DATA_DIRECTORY) === undefined) return
      setAside(node.disk, this.#config, node.logPlace.log)
      this.#onSetAside('data-set-aside')
    })
  }

  /** The simulated backend is not in the directory that is set aside. */
  #onSetAside(mark: 'corrupt-member-replaced' | 'data-set-aside'): void {
    const { node } = this
    node.engines.wipe()
    node.memberId = undefined
    node.isDamaged = false
    this.#context.cluster.world.mark(mark)
    this.#onEmptied()
  }

  #onEmptied(): void {
    this.node.clusterId = undefined
    this.hasData = false
    this.isRemoved = false
    this.emptiedUs = this.#context.cluster.world.nowUs
  }
}
