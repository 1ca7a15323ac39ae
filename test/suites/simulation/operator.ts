import { AlarmRequest, CompactionRequest } from '../../../src/wire/rpc.js'
import type { Cluster } from './cluster.js'

/** The interval at which the operator checks the alarms, microseconds. */
const LOOK_US = 500_000

/** The cluster's operator, who frees space and disarms alarms as etcd's manual describes. */
export class Operator {
  readonly #cluster: Cluster

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Compacts, defragments and disarms; false when there is no alarm or no leader. */
  disarm(): boolean {
    const { leader, nodes } = this.#cluster
    const member = leader?.member
    if (leader === undefined || member === undefined || !member.isServing) return false
    const alarms = member.state.alarms.list(0n as never, 'NOSPACE')
    if (alarms.length === 0) return false
    leader.run(leader.incarnation, () => {
      const compaction = CompactionRequest.encode({ revision: member.currentRevision })
      member.propose('compaction', compaction, () => undefined)
      for (const { memberId } of alarms) {
        const request = { action: 'DEACTIVATE', memberID: memberId, alarm: 'NOSPACE' } as const
        member.propose('alarm', AlarmRequest.encode(request), () => undefined)
      }
    })
    for (const node of nodes) {
      const each = node.member
      if (
        !node.isUp ||
        node.isPaused ||
        each === undefined ||
        !each.isServing ||
        each.isDefragmenting
      )
        continue
      node.run(node.incarnation, () => each.defragment(() => undefined))
    }
    this.#cluster.world.mark('alarm-disarmed')
    return true
  }

  /** Disarms every alarm from now on. */
  keepFreeOfAlarms(): void {
    this.disarm()
    this.#cluster.world.queue.after(LOOK_US, () => this.keepFreeOfAlarms())
  }
}
