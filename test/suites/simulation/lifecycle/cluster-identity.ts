import { crc32c } from '../../../../src/base/bytes/crc32c.js'
import { type ClusterId, idToHex } from '../../../../src/base/ids.js'
import { LOCAL_APPLY_THREAD } from '../../../../src/core/raft/message.js'
import type { Entry } from '../../../../src/wire/raftpb.js'
import type { NodeAdapter, SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Machine } from './machine.js'

/** The manual promises that an unreachable URL of `--join` delays a bootstrap by 30 seconds. */
const BOOTSTRAP_DELAY_US_MIN = 29_000_000

interface ClusterRecord {
  /** The term and checksum of each committed entry, by index. */
  readonly entries: string[]
  readonly acknowledgedKeys: string[]
}

/**
 * There are never two clusters with one id: all members with that id commit the same entries. And
 * initial members that lost their data do not bootstrap while the old cluster may be restarting.
 */
export class ClusterIdentity {
  readonly #world: World
  readonly #records = new Map<ClusterId | undefined, ClusterRecord>()

  constructor(world: World) {
    this.#world = world
  }

  readonly adapter: NodeAdapter = {
    node: (place, core) => {
      const ready = core.ready.bind(core)
      core.ready = () => {
        const result = ready()
        for (const { to, entries } of result.messages)
          if (to === LOCAL_APPLY_THREAD)
            for (const entry of entries) this.#onCommitted(place, entry)
        return result
      }
      return core
    },
  }

  /** The keys of the writes that this cluster has acknowledged. The caller adds to them. */
  acknowledgedKeys(id: ClusterId): string[] {
    return this.#recordOf(id).acknowledgedKeys
  }

  /** `--force-new-cluster` continues from one member's Raft log, which may lack entries. */
  onForced(id: ClusterId): void {
    this.#records.delete(id)
  }

  onBootstrapped(machine: Machine, id: ClusterId, machines: readonly Machine[]): void {
    const others = machines.filter((other) => other !== machine)
    // An id may be used again once every trace of its cluster is gone.
    if (others.every(({ node }) => node.clusterId !== id)) this.#records.delete(id)
    const holder = others.find(({ hasData, node }) => hasData && node.clusterId !== id)
    if (holder === undefined) return
    this.#world.mark('second-cluster')
    const waitedUs = this.#world.nowUs - machine.emptiedUs
    if (waitedUs < BOOTSTRAP_DELAY_US_MIN)
      this.#world.fail(
        'second-bootstrap',
        `${machine.node.name} bootstrapped a cluster ${waitedUs} us after it lost its data, although ${holder.node.name} has data`,
      )
  }

  #onCommitted({ clusterId, name }: SimulatedNode, { index, term, data }: Entry): void {
    const { entries } = this.#recordOf(clusterId)
    const digest = `${term}/${crc32c(data, 0, data.length)}`
    entries[index] ??= digest
    if (entries[index] !== digest)
      this.#world.fail(
        'one-cluster-per-id',
        `${name} commits ${digest} as entry ${index} of cluster ${clusterId && idToHex(clusterId)}, another member ${entries[index]}`,
      )
  }

  #recordOf(id: ClusterId | undefined): ClusterRecord {
    const record = this.#records.get(id) ?? { entries: [], acknowledgedKeys: [] }
    this.#records.set(id, record)
    return record
  }
}
