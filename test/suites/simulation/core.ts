import type { Cluster } from './cluster.js'
import type { SimulatedNode } from './node.js'
import { OUTSIDE_STATES, type OutsideState } from './options.js'
import type { Prng } from './world/prng.js'

/** A leader in these states may still be able to commit. An idle one cannot know about its disk. */
const MAY_LEAD: ReadonlySet<OutsideState> = new Set(['slow', 'slow-disk', 'stalled-disk'])

/** The additional latency of a slow member's messages in both directions, microseconds. */
const SLOW_US_MIN = 50_000
const SLOW_US_MAX = 300_000

/** A part of the cluster that must make progress, and the faults of the other members. */
export interface Core {
  readonly nodes: readonly SimulatedNode[]
  readonly outside: ReadonlyMap<SimulatedNode, OutsideState>
}

/**
 * A random quorum of members that has no faults from now on; undefined if no member can be left
 * out. It remains a quorum whatever the outcome of a membership change in progress, because no
 * further change is started. It includes `avoided` only if it has to.
 */
export function drawCore(cluster: Cluster, prng: Prng, avoided?: SimulatedNode): Core | undefined {
  const { nodes, changing, votersCommitted } = cluster
  const able = nodes.filter(
    (node) =>
      node.memberId !== undefined &&
      votersCommitted.has(node.memberId) &&
      node !== changing &&
      !node.isDamaged &&
      !node.hasLostDisk &&
      !node.isStoreDamaged &&
      !node.isRuined,
  )
  // The changing member may be promoted or removed, so it is counted as a voter in either case.
  const isOneMore = changing !== undefined && !votersCommitted.has(changing.memberId ?? 0n)
  const voterCount = votersCommitted.size + (isOneMore ? 1 : 0)
  const least = Math.floor(voterCount / 2) + 1
  const most = nodes.length - 1
  if (least > able.length || least > most) return undefined
  const size = prng.between(least, Math.min(able.length, most))
  const avoidedLast = (a: SimulatedNode, b: SimulatedNode): number =>
    Number(a === avoided) - Number(b === avoided)
  const core = [...prng.shuffled(able)].sort(avoidedLast).slice(0, size)
  const { outsideStates = OUTSIDE_STATES } = cluster.options
  const outside = new Map<SimulatedNode, OutsideState>()
  for (const node of nodes) if (!core.includes(node)) outside.set(node, prng.pick(outsideStates))
  return { nodes: core, outside }
}

/** Applies the faults of the outside members, and heals the links within the core. */
export function separate(
  cluster: Cluster,
  { nodes, outside }: Core,
  prng: Prng,
  slowUsMax = SLOW_US_MAX,
): void {
  const { network, world } = cluster
  for (const [node, state] of outside) {
    world.mark(`core-without-${state}`)
    world.trace.event(node.place, `outside-${state}`)
    switch (state) {
      case 'down':
        node.kill('crash')
        break
      case 'paused':
        node.pause()
        break
      case 'cut-off':
        network.limit(node.place, { isDeaf: true, isMute: true, delayUs: 0 })
        break
      case 'deaf':
        network.limit(node.place, { isDeaf: true, isMute: false, delayUs: 0 })
        break
      case 'mute':
        network.limit(node.place, { isDeaf: false, isMute: true, delayUs: 0 })
        break
      case 'stalled-disk':
        node.diskDelays.stall()
        break
      case 'slow-disk':
        node.diskDelays.slowDown(prng)
        break
      case 'slow':
        network.limit(node.place, {
          isDeaf: false,
          isMute: false,
          delayUs: prng.between(SLOW_US_MIN, slowUsMax),
        })
    }
  }
  cluster.outside = new Set(outside.keys())
  for (const node of nodes) cluster.heal(node)
}

/** Heals all members. */
export function reunite(cluster: Cluster): void {
  cluster.outside = new Set()
  cluster.network.limits.clear()
  for (const node of cluster.nodes) cluster.heal(node)
}

/** Whether all nodes serve, have applied the same entries, and are idle. */
export function areLevel(nodes: readonly SimulatedNode[]): boolean {
  const applied = nodes[0]?.member?.appliedIndex
  return nodes.every(
    ({ isUp, isPaused, member }) =>
      isUp &&
      !isPaused &&
      member?.isServing === true &&
      member.appliedIndex === applied &&
      member.committedIndex === applied &&
      member.lastIndex === applied,
  )
}

/** The end of the longest log. */
export const lastIndexOf = (nodes: readonly SimulatedNode[]): number =>
  Math.max(...nodes.map(({ member }) => member?.lastIndex ?? 0))

/** Whether all are up and have applied the entry at `index`. */
export const haveApplied = (nodes: readonly SimulatedNode[], index: number): boolean =>
  nodes.every(({ isUp, member }) => isUp && (member?.appliedIndex ?? 0) >= index)

/** Whether the core has a leader, and all its members are level and idle. */
export function isCoreSettled({ nodes, outside }: Core): boolean {
  const term = Math.max(...nodes.map(({ member }) => member?.term ?? 0))
  const slow = [...outside].filter(([, state]) => MAY_LEAD.has(state)).map(([node]) => node)
  const isLeading = ({ isUp, member }: SimulatedNode): boolean =>
    isUp && member?.isLeader === true && member.term >= term
  return areLevel(nodes) && (nodes.some(isLeading) || slow.some(isLeading))
}

/** Role, term, commit/applied and the extent of the log, aligned for trace lines. */
export function describeShortly({ raft, storage, member, isDown }: SimulatedNode): string {
  if (raft === undefined || member === undefined) return (isDown ? 'down' : 'booting').padEnd(36)
  const { softState, hardState, applied } = raft.basicStatus()
  const log = `[${storage?.firstIndex() ?? 0}:${member.lastIndex}]`
  return [
    softState.role.padEnd(9),
    `t${hardState.term}`.padEnd(4),
    `${hardState.commit}/${applied}`.padEnd(10),
    log.padEnd(10),
  ].join(' ')
}

/** The Raft state of each member, for the report of a run that makes no progress. */
export function describeMembers(cluster: Cluster, core?: Core): string {
  const nameOf = (id: bigint): string => {
    const node = cluster.nodes.find(({ memberId }) => memberId === id)
    return node === undefined ? id.toString(16) : `m${node.place}`
  }
  return cluster.nodes
    .map((node) => {
      const { place, isUp, isDown, isPaused, isRuined, isReplacingState, member, raft } = node
      const condition = [
        core?.nodes.includes(node) === true ? 'core' : core?.outside.get(node),
        isUp ? 'up' : isDown ? 'down' : 'booting',
        isPaused ? 'paused' : undefined,
        isRuined ? 'refused to start' : undefined,
        isReplacingState ? 'installing a snapshot' : undefined,
      ].filter((word) => word !== undefined)
      if (raft === undefined || member === undefined) return `m${place} ${condition.join(' ')}`
      const { softState, hardState, progress, leadTransferee, config } = raft.status()
      const followers = [...progress].map(
        ([id, { state, match, next, isPaused: isHeld, recentActive, pendingSnapshot }]) =>
          `${nameOf(id)} ${state} ${match}/${next}${isHeld ? ' held' : ''}${recentActive ? '' : ' silent'}${pendingSnapshot > 0 ? ` snapshot ${pendingSnapshot}` : ''}`,
      )
      const words = [
        ...condition,
        `${softState.role} in term ${hardState.term}`,
        `leader ${softState.lead === 0n ? 'unknown' : nameOf(softState.lead)}`,
        `vote ${hardState.vote === 0n ? 'free' : nameOf(hardState.vote)}`,
        `applied ${member.appliedIndex} committed ${member.committedIndex} last ${member.lastIndex}`,
        `voters ${config.voters.map(nameOf).join('+')}`,
        ...(leadTransferee === 0n ? [] : [`transferring to ${nameOf(leadTransferee)}`]),
        ...(followers.length === 0 ? [] : [`sees ${followers.join(', ')}`]),
      ]
      return `m${place} ${words.join(', ')}`
    })
    .join('; ')
    .concat(cluster.describe())
}
