/** Adds a member without data to a running cluster. */
import { goDuration } from '../base/format/go-duration.js'
import { type ClusterId, idToHex, type MemberId } from '../base/ids.js'
import { exhaustive } from '../base/invariant.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import type { Log } from '../ports/log.js'
import { JoinFailure, LEARNER_LIMIT } from './join-failure.js'
import {
  type ClusterView,
  conflictingMembers,
  findUnusedSlot,
  type Joiner,
  learnerLimitAdvice,
  mayJoinAsVoter,
  planJoin,
} from './join-plan.js'

/** An entry in the member list that no process has used yet. */
export interface MemberSlot {
  readonly id: MemberId
  readonly clusterId: ClusterId
  /** The other members. */
  readonly remotes: readonly ClusterMember[]
}

export interface RunningCluster extends ClusterView {
  readonly clusterId: ClusterId
}

/** The calls that a joining member makes to the cluster. They reject with a JoinFailure. */
export interface ClusterCalls {
  view(): Promise<RunningCluster>
  /** The member list from the peer URLs, which need no credentials. Undefined if none responds. */
  viewOfPeers(peerUrls: readonly string[]): Promise<RunningCluster | undefined>
  /** Whether a process responds as this member, to this process or to the cluster. */
  isAlive(member: ClusterMember): Promise<boolean>
  /** Why the cluster is incompatible with this member; undefined if it is compatible. */
  incompatibility(others: readonly ClusterMember[]): Promise<string | undefined>
  add(peerUrls: readonly string[], isLearner: boolean): Promise<MemberSlot>
  remove(member: ClusterMember): Promise<void>
}

export interface JoinOptions {
  readonly joiner: Joiner
  readonly cluster: ClusterCalls
  /** The cluster's peer URLs that an earlier attempt saved before MemberAdd; undefined if none. */
  readonly savedPeerUrls: readonly string[] | undefined
  /** Saves those URLs durably. */
  readonly savePeerUrls: (clusterPeerUrls: readonly string[]) => void
  readonly log: Log
  readonly sleep: (ms: number) => Promise<unknown>
}

/** Failed probes after which a member counts as lost, and the interval between them, ms. */
const PROBE_COUNT = 5
const PROBE_INTERVAL_MS = 1000
/** Bounds of the exponential backoff between attempts, ms. */
const PAUSE_MS_MIN = 1000
const PAUSE_MS_MAX = 15_000
/** Consecutive failed attempts (about ten minutes) after which startup fails. */
export const ATTEMPTS_MAX = 45
/** Failed attempts (about a minute) that are normal while other members join or restart. */
const ATTEMPTS_EXPECTED = 7

const peerUrlsOf = (members: readonly ClusterMember[]): readonly string[] =>
  members.flatMap(({ peerUrls }) => peerUrls)

/**
 * Removes the member that this one replaces, if any, and adds this one, as a learner if possible.
 * Makes one change at a time, each based on a fresh member list. Rejects with a JoinFailure.
 */
export async function joinRunningCluster(options: JoinOptions): Promise<MemberSlot> {
  const joining = new JoinAttempt(options)
  let attempts = 0
  for (;;) {
    try {
      const slot = await joining.advance()
      if (slot !== undefined) return slot
      attempts = 0
    } catch (error) {
      if (!(error instanceof JoinFailure) || error.kind === 'refuse') throw error
      attempts += 1
      if (attempts >= ATTEMPTS_MAX) {
        throw new JoinFailure('refuse', `gave up after ${attempts} attempts: ${error.message}`)
      }
      const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (attempts - 1))
      options.log[attempts > ATTEMPTS_EXPECTED ? 'warn' : 'info']('waiting to join the cluster', {
        reason: error.message,
        attempt: attempts,
        'attempts-max': ATTEMPTS_MAX,
        'next-attempt-in': goDuration(pauseMs),
      })
      await options.sleep(pauseMs)
    }
  }
}

class JoinAttempt {
  readonly #options: JoinOptions
  #savedPeerUrls: readonly string[] | undefined

  constructor(options: JoinOptions) {
    this.#options = options
    this.#savedPeerUrls = options.savedPeerUrls
  }

  /** Performs one step. Returns the slot once this member has one. */
  async advance(): Promise<MemberSlot | undefined> {
    const { joiner, cluster, log } = this.#options
    const made = await this.#unusedSlot()
    if (made !== undefined) return made
    const view = await cluster.view()
    const alive = await this.#aliveOf(conflictingMembers(joiner, view.members))
    const step = planJoin(joiner, view, alive)
    switch (step.kind) {
      case 'refuse':
      case 'wait':
        throw new JoinFailure(step.kind, step.why)
      case 'remove': {
        const { id, name, peerUrls } = step.member
        const fields = { 'removed-member-id': idToHex(id), name, 'peer-urls': peerUrls }
        log.info('removing the lost member that this one replaces', fields)
        await cluster.remove(step.member)
        return undefined
      }
      case 'add':
        return this.#add(view)
      default:
        return exhaustive(step)
    }
  }

  async #add({ members }: RunningCluster): Promise<MemberSlot> {
    const { joiner, cluster, savePeerUrls } = this.#options
    const problem = await cluster.incompatibility(members)
    if (problem !== undefined) throw new JoinFailure('refuse', problem)
    const urls = peerUrlsOf(members)
    savePeerUrls(urls)
    this.#savedPeerUrls = urls
    try {
      return await this.#addAs('learner')
    } catch (error) {
      if (!(error instanceof JoinFailure) || error.message !== LEARNER_LIMIT) throw error
    }
    const blocked = new JoinFailure('wait', `${LEARNER_LIMIT} ${learnerLimitAdvice(members)}`)
    if (!mayJoinAsVoter(joiner, members)) throw blocked
    return this.#addAs('voter').catch((error: unknown) => {
      // Release 2.0.0 accepts an invite only for a learner.
      throw error instanceof JoinFailure && error.kind === 'refuse' ? blocked : error
    })
  }

  async #addAs(role: 'learner' | 'voter'): Promise<MemberSlot> {
    const { joiner, cluster, log } = this.#options
    const slot = await cluster.add(joiner.peerUrls, role === 'learner')
    log.info(`joined the cluster as a ${role}`, {
      'cluster-id': idToHex(slot.clusterId),
      'local-member-id': idToHex(slot.id),
      'peer-urls': joiner.peerUrls,
    })
    return slot
  }

  /** The slot from an earlier attempt that lost its response or was interrupted. */
  async #unusedSlot(): Promise<MemberSlot | undefined> {
    const { joiner, cluster, log } = this.#options
    if (this.#savedPeerUrls === undefined) return undefined
    const view = await cluster.viewOfPeers(this.#savedPeerUrls)
    const own = view && findUnusedSlot(joiner, view.members)
    if (view === undefined || own === undefined || (await cluster.isAlive(own))) return undefined
    log.info('reusing the member that an earlier join attempt added to the cluster', {
      'cluster-id': idToHex(view.clusterId),
      'local-member-id': idToHex(own.id),
    })
    const remotes = view.members.filter(({ id }) => id !== own.id)
    return { id: own.id, clusterId: view.clusterId, remotes }
  }

  /** The conflicting members that respond. Probes repeatedly, since a member may be restarting. */
  async #aliveOf(conflicts: readonly ClusterMember[]): Promise<ReadonlySet<MemberId>> {
    const { cluster, log, sleep } = this.#options
    const alive = new Set<MemberId>()
    for (
      let probe = 0;
      probe < PROBE_COUNT && alive.size === 0 && conflicts.length > 0;
      probe += 1
    ) {
      if (probe === 1) {
        const silent = conflicts.map(({ id }) => idToHex(id))
        log.info('checking whether the member that this one would replace is lost', { silent })
      }
      if (probe > 0) await sleep(PROBE_INTERVAL_MS)
      const responses = await Promise.all(conflicts.map((conflict) => cluster.isAlive(conflict)))
      for (const [at, { id }] of conflicts.entries()) if (responses[at] === true) alive.add(id)
    }
    return alive
  }
}
