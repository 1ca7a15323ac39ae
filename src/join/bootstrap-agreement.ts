/**
 * Decides whether the initial members of `--initial-cluster` with `--join` bootstrap a cluster.
 *
 * Members that lost their data look exactly like new ones, so they must first rule out an existing
 * cluster. They also agree on a random cluster id. If they bootstrap by mistake, because every
 * member of the old cluster is down, the two clusters reject each other's messages.
 */
import { goDuration } from '../base/format/go-duration.js'
import { type ClusterId, idToHex } from '../base/ids.js'
import type { ClusterMember } from '../core/membership/cluster-member.js'
import type { Log } from '../ports/log.js'
import type { PeerCaller } from './peer-callers.js'

/** What an initial member without data publishes on its peer port. */
export interface BootstrapStatus {
  /** The id that follows from the flags. Equal ids mean equal `--initial-cluster` and token. */
  readonly plannedId: ClusterId
  /** The id of the cluster that it is ready to bootstrap; undefined = it is not ready. */
  readonly agreedId: ClusterId | undefined
  /** Its advertised client URLs. */
  readonly clientUrls: readonly string[]
}

/** What responds at the peer URLs of an initial member. */
export type InitialMemberState =
  | ({ readonly kind: 'waiting' } & BootstrapStatus)
  | { readonly kind: 'running'; readonly clusterId: ClusterId }
  | { readonly kind: 'silent' }

/** What the URLs of `--join` lead to. */
export type JoinProbe =
  | { readonly kind: 'cluster' }
  /** `unreachable`: URLs that did not confirm that they have no data. */
  | { readonly kind: 'none'; readonly unreachable: readonly string[] }

interface AgreementOptions {
  readonly plannedId: ClusterId
  readonly clientUrls: readonly string[]
  /** The other initial members. */
  readonly others: readonly ClusterMember[]
  /** The initial member that draws the cluster id; undefined = this one does. */
  readonly first: ClusterMember | undefined
  readonly drawId: () => ClusterId
  /** The id that this member was ready for before a restart, still without a WAL. */
  readonly wasReadyFor: ClusterId | undefined
  /** Records durably that this member is ready. */
  readonly recordReady: (agreedId: ClusterId) => void
  /** Publishes the status on the peer port. */
  readonly publishStatus: (status: BootstrapStatus) => void
  readonly probeMember: (member: ClusterMember) => Promise<InitialMemberState>
  /** Takes the client URLs of the initial members, which do not respond before the bootstrap. */
  readonly probeJoinUrls: (clientUrls: readonly string[]) => Promise<JoinProbe>
  /** Members that have sent Raft requests to this peer port since the process started. */
  readonly callers: () => readonly PeerCaller[]
  readonly log: Log
  readonly sleep: (ms: number) => Promise<unknown>
  readonly nowMs: () => number
}

export type AgreementOutcome =
  | { readonly kind: 'bootstrap'; readonly clusterId: ClusterId }
  | { readonly kind: 'join' }

const POLL_INTERVAL_MS = 500
/** How long to listen for members of an existing cluster. They redial at least every 2 s. */
export const LISTEN_MS = 3000
/** How long an unreachable URL of `--join` delays the bootstrap. It may name a future member. */
export const UNREACHABLE_WAIT_MS = 30_000
/** After this time without a decision the start fails. */
export const AGREEMENT_TIMEOUT_MS = 600_000

const JOIN: AgreementOutcome = { kind: 'join' }

/**
 * Waits until this member can either bootstrap the cluster or join a running one.
 *
 * A member becomes ready once all initial members are waiting and nothing indicates an existing
 * cluster. It bootstraps once all of them are ready for the same id. A member that is late, or was
 * killed meanwhile, finds the others ready or running under that id. Joining is always safe: the
 * cluster assigns a new member id.
 */
export async function awaitBootstrapAgreement(
  context: AgreementOptions,
): Promise<AgreementOutcome> {
  const { sleep, nowMs } = context
  const agreement = new Agreement(context)
  const untilMs = nowMs() + AGREEMENT_TIMEOUT_MS
  while (nowMs() < untilMs) {
    const outcome = await agreement.poll()
    if (outcome !== undefined) return outcome
    await sleep(POLL_INTERVAL_MS)
  }
  throw new Error(`cannot join a cluster or bootstrap one: ${agreement.obstacle}`)
}

class Agreement {
  readonly #context: AgreementOptions
  #agreedId: ClusterId | undefined
  /** Since when all other initial members have been waiting without interruption. */
  #completeSinceMs: number | undefined
  /** The advertised client URLs of the other initial members, as of the last poll. */
  #otherClientUrls: readonly string[] = []
  /** Why the last poll did not bootstrap. */
  obstacle = ''

  constructor(context: AgreementOptions) {
    this.#context = context
    this.#agreedId = context.wasReadyFor
    this.#publishStatus()
  }

  async poll(): Promise<AgreementOutcome | undefined> {
    const { plannedId, others, probeMember, callers, log } = this.#context
    // A ready member skips the probe: the others may have bootstrapped, counting on its vote.
    const probe = this.#agreedId === undefined ? await this.#probe() : undefined
    if (probe?.kind === 'cluster') return JOIN
    const states = await Promise.all(others.map(probeMember))
    const running = states.filter((state) => state.kind === 'running')
    if (running.length > 0) {
      const clusterId = this.#agreedId
      const isAgreed = clusterId !== undefined && running.every((to) => to.clusterId === clusterId)
      return isAgreed ? { kind: 'bootstrap', clusterId } : JOIN
    }
    const statuses = states.map((state) =>
      state.kind === 'waiting' && state.plannedId === plannedId ? state : undefined,
    )
    this.#otherClientUrls = statuses.flatMap((status) => status?.clientUrls ?? [])
    const caller = callers().find(({ clusterId }) => clusterId !== this.#agreedId)
    const missing = others.filter((_, at) => statuses[at] === undefined).map(({ name }) => name)
    if (caller !== undefined || missing.length > 0) {
      this.#completeSinceMs = undefined
      if (caller !== undefined) this.#report('warn', existingClusterText(caller))
      else this.#report('info', `members of --initial-cluster are missing: ${missing.join(', ')}`)
      return undefined
    }
    if (probe === undefined || this.#hasWaited(probe.unreachable))
      this.#agree(statuses, probe?.unreachable ?? [])
    const clusterId = this.#agreedId
    if (clusterId === undefined) return undefined
    if (statuses.some((status) => status?.agreedId !== clusterId)) {
      this.#report('info', 'other members of --initial-cluster are not ready to bootstrap')
      return undefined
    }
    log.info('bootstrapping a cluster: none of its members has data', { id: idToHex(clusterId) })
    return { kind: 'bootstrap', clusterId }
  }

  #probe(): Promise<JoinProbe> {
    const { clientUrls, probeJoinUrls } = this.#context
    return probeJoinUrls([...clientUrls, ...this.#otherClientUrls])
  }

  /** Whether members of an existing cluster have had enough time to appear. */
  #hasWaited(unreachable: readonly string[]): boolean {
    const nowMs = this.#context.nowMs()
    this.#completeSinceMs ??= nowMs
    const waitedMs = nowMs - this.#completeSinceMs
    if (waitedMs < LISTEN_MS) return false
    if (unreachable.length === 0 || waitedMs >= UNREACHABLE_WAIT_MS) return true
    this.#report(
      'warn',
      `URLs of --join are unreachable and may belong to an existing cluster: ` +
        `${unreachable.join(', ')}; the bootstrap is delayed by ${goDuration(UNREACHABLE_WAIT_MS)}`,
    )
    return false
  }

  /** Becomes ready for the id that the first initial member has chosen. */
  #agree(statuses: readonly (BootstrapStatus | undefined)[], unreachable: readonly string[]): void {
    const { others, first, recordReady, log } = this.#context
    const id =
      first === undefined ? this.#chooseId(statuses) : statuses[others.indexOf(first)]?.agreedId
    if (id === undefined) this.#report('info', `${first?.name} is not ready to bootstrap`)
    if (id === undefined || id === this.#agreedId) return
    if (unreachable.length > 0) {
      log.warn('bootstrapping a new cluster although URLs of --join are unreachable', {
        unreachable,
        advice: 'on members of an existing cluster, set --initial-cluster-state=existing',
      })
    }
    recordReady(id)
    this.#agreedId = id
    this.#publishStatus()
  }

  #chooseId(statuses: readonly (BootstrapStatus | undefined)[]): ClusterId {
    // The others remember the id if this member lost its disk after choosing it.
    const remembered = statuses.find((status) => status?.agreedId !== undefined)?.agreedId
    return this.#agreedId ?? remembered ?? this.#context.drawId()
  }

  #publishStatus(): void {
    const { plannedId, clientUrls, publishStatus } = this.#context
    publishStatus({ plannedId, agreedId: this.#agreedId, clientUrls })
  }

  #report(level: 'info' | 'warn', reason: string): void {
    if (reason === this.obstacle) return
    this.obstacle = reason
    this.#context.log[level]('waiting to join or bootstrap a cluster', { reason })
  }
}

const existingClusterText = ({ clusterId, peerUrls }: PeerCaller): string =>
  `the member at ${peerUrls} has data of cluster ${idToHex(clusterId)} and has connected to this ` +
  'peer URL. Add that member to --join; if its cluster has lost quorum, recover it with ' +
  '"etcdutl rescue". To discard that cluster instead, stop its members and restart this one'
