import { bytesFromLatin1 } from '../../../../src/base/bytes/latin1.js'
import { type LeaseId, leaseId } from '../../../../src/base/ids.js'
import type { Member } from '../../../../src/member/member.js'
import { LeaseGrantRequest, PutRequest } from '../../../../src/wire/rpc.js'
import type { SimulatedNode } from '../node.js'
import { callerAt } from '../workload/serve.js'
import type { World } from '../world/world.js'

/** Raft has no hard bound, because votes can split repeatedly. This allows for several elections. */
export const AVAILABLE_WITHIN_US = 20_000_000
/** A leader on a slow network keeps leading, and some runs replicate one entry per round trip. */
export const SLOW_LINK_US_MAX = 80_000
/** A slower request counts as failed. */
const REQUEST_TIMEOUT_US = 2_000_000
const REQUEST_INTERVAL_US = 300_000
/** This many requests in a row must succeed, so that a flapping leader does not pass. */
const SUCCESSES_MIN = 5

const RENEWED = { ID: leaseId(101n), TTL: 8 }
const ABANDONED = { ID: leaseId(102n), TTL: 2 }
const PUT = PutRequest.encode({ key: bytesFromLatin1('available') })

type Outcome = { readonly kind: string; readonly code?: string }
type Send = (member: Member, done: (outcome: Outcome) => void) => void

interface Probe {
  readonly name: string
  successes: number
  lastFailure: string
}

const put: Send = (member, done) => member.propose('put', PUT, done, callerAt(member, 'root'))
const renew: Send = (member, done) => member.renewLease(RENEWED.ID, done)

/**
 * Bounded liveness: soon after a minority breaks, writes and renewals succeed through every healthy
 * member. The renewed lease survives, and an abandoned lease expires.
 */
export class Availability {
  readonly #world: World
  readonly #healthy: readonly SimulatedNode[]
  readonly #probes: Probe[] = []
  #isStopped = false

  constructor(world: World, healthy: readonly SimulatedNode[]) {
    this.#world = world
    this.#healthy = healthy
  }

  /** Requests the leases. Repeat it until `hasLeases`. */
  grantLeases(): void {
    const [node] = this.#healthy
    const member = node?.member
    if (node === undefined || member === undefined) return
    node.run(node.incarnation, () => {
      for (const lease of [RENEWED, ABANDONED]) {
        const encoded = LeaseGrantRequest.encode(lease)
        member.propose('leaseGrant', encoded, () => undefined, callerAt(member, 'root'))
        member.renewLease(lease.ID, () => undefined)
      }
    })
  }

  get hasLeases(): boolean {
    return this.#healthy.every((node) => has(node, RENEWED.ID) && has(node, ABANDONED.ID))
  }

  start(): void {
    for (const node of this.#healthy) {
      for (const [kind, send] of Object.entries({ writes: put, renewals: renew })) {
        const probe = { name: `${kind} through ${node.name}`, successes: 0, lastFailure: '' }
        this.#probes.push(probe)
        this.#repeat(node, send, probe)
      }
    }
  }

  stop(): void {
    this.#isStopped = true
  }

  /** What does not work yet; undefined if everything does. */
  get problem(): string | undefined {
    const failing = this.#probes.find(({ successes }) => successes < SUCCESSES_MIN)
    if (failing !== undefined) return `${failing.name} fail (${failing.lastFailure})`
    const isKept = this.#healthy.some((node) => has(node, ABANDONED.ID))
    return isKept ? 'an abandoned lease does not expire' : undefined
  }

  #repeat(node: SimulatedNode, send: Send, probe: Probe): void {
    if (this.#isStopped) return
    const { queue } = this.#world
    let isDone = false
    const done = ({ kind, code = '' }: Outcome): void => {
      if (isDone) return
      isDone = true
      // The state machine rejects a put over the quota, so that put was committed and applied.
      if (kind !== 'failed' || code === 'NO_SPACE') probe.successes++
      else {
        probe.successes = 0
        probe.lastFailure = code
      }
      queue.after(REQUEST_INTERVAL_US, () => this.#repeat(node, send, probe))
    }
    queue.after(REQUEST_TIMEOUT_US, () => done({ kind: 'failed', code: 'no response' }))
    node.run(node.incarnation, () => {
      if (node.member?.isServing) send(node.member, done)
    })
  }
}

const has = ({ member }: SimulatedNode, id: LeaseId): boolean =>
  member?.state.lessor.has(id) === true
