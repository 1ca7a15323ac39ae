import { DurableLog } from './checkers/durable-log.js'
import type { Cluster } from './cluster.js'
import type { Beginning, SimulatedNode } from './node.js'
import type { Prng } from './world/prng.js'

/** The chance that an initial member still has `--initial-cluster-state=new`. */
const BOOTSTRAPS_PER_MILLE = 500

/**
 * A voter loses its disk, and restarts under its old id. No other member is lost or corrupt at that
 * time. Every other voter must have recorded that it ran before: to one that has not, it looks like
 * a member that starts for the first time.
 */
export function loseDisk(cluster: Cluster, node: SimulatedNode, prng: Prng): boolean {
  const { foremost: view, nodes, votersCommitted } = cluster
  const { memberId: id, beginning: first, publishedIndex } = node
  if (view === undefined || id === undefined || publishedIndex === undefined) return false
  if (nodes.some((one) => one.isDamaged || one.isStoreDamaged) || !cluster.mayBeLost(node))
    return false
  const members = view.membership.members()
  const voters = view.membership.votingMemberIds()
  const isCurrent = voters.length === votersCommitted.size && view.appliedIndex >= publishedIndex
  if (!isCurrent || !voters.every((voter) => votersCommitted.has(voter))) return false
  const others = cluster.currentNodes.filter((other) => other !== node)
  if (others.some((other) => durableCommitOf(other) < publishedIndex)) return false
  const bootstraps = first?.kind === 'begin' && prng.perMille(BOOTSTRAPS_PER_MILLE)
  const rejoin: Beginning = { kind: 'rejoin', id, clusterId: view.clusterId, members }
  cluster.world.mark(bootstraps ? 'empty-member-bootstraps' : 'empty-member-joins')
  node.wipe()
  node.memberId = id
  node.beginning = bootstraps ? first : rejoin
  node.hasLostDisk = true
  node.lostDiskCount++
  cluster.restartLater(node)
  return true
}

function durableCommitOf({ disk }: SimulatedNode): number {
  const log = new DurableLog(disk)
  log.look()
  return log.hardState?.commit ?? 0
}
