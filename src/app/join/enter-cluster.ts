/** How a member without data gets its place in a running cluster. */
import { goDuration } from '../../base/go-duration.js'
import { type ClusterId, idToHex, type MemberId } from '../../base/ids.js'
import { exhaustive } from '../../base/invariant.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import type { Log } from '../../ports/log.js'
import { JoinFailure } from './join-failure.js'
import { type ClusterView, type Joiner, ownPlace, planJoin, rivalsOf } from './join-plan.js'

/** A place in the member list that no process has used yet. */
export interface Place {
  readonly id: MemberId
  readonly clusterId: ClusterId
  /** The other members. */
  readonly remotes: readonly ClusterMember[]
}

export interface RunningCluster extends ClusterView {
  readonly clusterId: ClusterId
}

/** What a member that joins asks of the cluster. Failures are JoinFailures. */
export interface ClusterCalls {
  view(): Promise<RunningCluster>
  /** The members as those at the peer URLs know them: asks for no proof. Undefined = no answer. */
  viewOfPeers(peerUrls: readonly string[]): Promise<RunningCluster | undefined>
  /** Whether a process answers as this member. */
  isAlive(member: ClusterMember): Promise<boolean>
  /** Why the members cannot work with this one; undefined = they can. */
  incompatibility(others: readonly ClusterMember[]): Promise<string | undefined>
  add(peerUrls: readonly string[]): Promise<Place>
  remove(member: ClusterMember): Promise<void>
}

export interface EnterOptions {
  readonly joiner: Joiner
  readonly cluster: ClusterCalls
  /** The peer URLs noted by an attempt that came this far; undefined = there was none. */
  readonly noted: readonly string[] | undefined
  /** Notes them, durably. */
  readonly note: (clusterPeerUrls: readonly string[]) => void
  readonly log: Log
  readonly sleep: (ms: number) => Promise<unknown>
}

/** How often a member must not answer before it counts as lost, and the time between, ms. */
const SILENT_LOOKS = 5
const LOOK_PAUSE_MS = 1000
/** The pauses between attempts grow from the first to the last of these, ms. */
const PAUSE_MS_MIN = 1000
const PAUSE_MS_MAX = 15_000
/** Attempts in a row that come to nothing, for about ten minutes; then the start fails. */
export const ATTEMPTS_MAX = 45

const peerUrlsOf = (members: readonly ClusterMember[]): readonly string[] =>
  members.flatMap(({ peerUrls }) => peerUrls)

/**
 * Asks, removes the member that this one replaces, and adds this one as a learner; one change after
 * the other, each decided by what the cluster says then. Rejects with a JoinFailure.
 */
export async function enterCluster(options: EnterOptions): Promise<Place> {
  const entrance = new Entrance(options)
  let attempts = 0
  for (;;) {
    try {
      const place = await entrance.advance()
      if (place !== undefined) return place
      attempts = 0
    } catch (error) {
      if (!(error instanceof JoinFailure) || error.kind === 'refuse') throw error
      attempts += 1
      if (attempts >= ATTEMPTS_MAX) {
        throw new JoinFailure('refuse', `gave up after ${attempts} attempts: ${error.message}`)
      }
      const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (attempts - 1))
      options.log.warn('waiting to join the cluster', {
        reason: error.message,
        attempt: attempts,
        'attempts-max': ATTEMPTS_MAX,
        'next-attempt-in': goDuration(pauseMs),
      })
      await options.sleep(pauseMs)
    }
  }
}

class Entrance {
  readonly #options: EnterOptions
  #noted: readonly string[] | undefined

  constructor(options: EnterOptions) {
    this.#options = options
    this.#noted = options.noted
  }

  /** One step; the place once there is one. */
  async advance(): Promise<Place | undefined> {
    const { joiner, cluster, log } = this.#options
    const made = await this.#ownPlace()
    if (made !== undefined) return made
    const view = await cluster.view()
    const alive = await this.#aliveOf(rivalsOf(joiner, view.members))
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

  async #add({ members }: RunningCluster): Promise<Place> {
    const { joiner, cluster, log, note } = this.#options
    const problem = await cluster.incompatibility(members)
    if (problem !== undefined) throw new JoinFailure('refuse', problem)
    const urls = peerUrlsOf(members)
    note(urls)
    this.#noted = urls
    const place = await cluster.add(joiner.peerUrls)
    log.info('joined the cluster as a learner', {
      'cluster-id': idToHex(place.clusterId),
      'local-member-id': idToHex(place.id),
      'peer-urls': joiner.peerUrls,
    })
    return place
  }

  /** What an attempt before made of which the answer was lost, or the end. */
  async #ownPlace(): Promise<Place | undefined> {
    const { joiner, cluster, log } = this.#options
    if (this.#noted === undefined) return undefined
    const view = await cluster.viewOfPeers(this.#noted)
    const own = view && ownPlace(joiner, view.members)
    if (view === undefined || own === undefined || (await cluster.isAlive(own))) return undefined
    log.info('going on with the place that an earlier attempt made in the cluster', {
      'cluster-id': idToHex(view.clusterId),
      'local-member-id': idToHex(own.id),
    })
    const remotes = view.members.filter(({ id }) => id !== own.id)
    return { id: own.id, clusterId: view.clusterId, remotes }
  }

  /** Those of the rivals that answer. A member that restarts is silent for a moment only. */
  async #aliveOf(rivals: readonly ClusterMember[]): Promise<ReadonlySet<MemberId>> {
    const { cluster, log, sleep } = this.#options
    const alive = new Set<MemberId>()
    for (let look = 0; look < SILENT_LOOKS && alive.size === 0 && rivals.length > 0; look += 1) {
      if (look === 1) {
        const silent = rivals.map(({ id }) => idToHex(id))
        log.info('looking whether the member that this one would replace is lost', { silent })
      }
      if (look > 0) await sleep(LOOK_PAUSE_MS)
      const answers = await Promise.all(rivals.map((rival) => cluster.isAlive(rival)))
      for (const [at, { id }] of rivals.entries()) if (answers[at] === true) alive.add(id)
    }
    return alive
  }
}
