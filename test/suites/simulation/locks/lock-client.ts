import { bytesFromLatin1, latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import { errors } from '../../../../src/base/errors.js'
import { type LeaseId, leaseId } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import type { CalledMethod } from '../../../../src/net/grpc/client-channel.js'
import type { ResponseHeader } from '../../../../src/wire/rpc.js'
import type { LeaderKey } from '../../../../src/wire/v3electionpb.js'
import type { SimulatedNode } from '../node.js'
import type { LockOptions } from '../options.js'
import type { Prng } from '../world/prng.js'
import type { World } from '../world/world.js'
import type { LockServer } from './lock-server.js'
import type { MutualExclusion, Release } from './mutual-exclusion.js'

/** The usual delay between a client and a member, mean microseconds. */
const DELAY_MEAN_US = 300
const ATTEMPTS_MAX = 6
const TIMEOUT = 'timeout'

export interface LockClientContext {
  readonly world: World
  readonly options: LockOptions
  readonly thinkMeanMs: number
  readonly nodes: readonly SimulatedNode[]
  /** The services of a node's process; undefined if it accepts no connection. */
  readonly serverOf: (node: SimulatedNode) => LockServer | undefined
  readonly checker: MutualExclusion
  /** The current leases, which clients may share. */
  readonly leases: Map<number, LeaseId>
}

/** A held key. `leader` is defined if a campaign won it. */
interface Held {
  readonly key: Uint8Array
  readonly leader?: LeaderKey
  readonly header: ResponseHeader | undefined
}

/** The response, or the message of the error. */
type Outcome<Response> = Response | string

/**
 * Acquires and releases locks through the Lock and Election services. It cancels slow calls, and
 * retries them with the same lease on any member, where the abandoned call may still be running.
 */
export class LockClient {
  readonly #id: number
  readonly #context: LockClientContext
  readonly #prng: Prng
  #grantCount = 0

  constructor(id: number, context: LockClientContext) {
    this.#id = id
    this.#context = context
    this.#prng = context.world.prng.fork(`lock-client/${id}`)
  }

  async runUntil(untilUs: number): Promise<void> {
    while (this.#context.world.nowUs < untilUs) {
      await this.#think()
      const lease = await this.#lease()
      if (lease !== undefined) await this.#cycle(lease)
    }
  }

  get #slot(): number {
    return this.#id % this.#context.options.leaseCount
  }

  async #lease(): Promise<LeaseId | undefined> {
    const { leases, options } = this.#context
    if (!leases.has(this.#slot)) {
      const ID = leaseId(BigInt(this.#id * 0x10000 + ++this.#grantCount))
      const granted = await this.#call(METHODS.leaseGrant, { ID, TTL: options.ttlSeconds })
      if (typeof granted !== 'string') leases.set(this.#slot, ID)
    }
    return leases.get(this.#slot)
  }

  async #cycle(lease: LeaseId): Promise<void> {
    const name = `l${this.#prng.below(this.#context.options.nameCount)}`
    const isElection = this.#prng.perMille(500)
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const held = await this.#acquire(bytesFromLatin1(name), lease, isElection)
      if (typeof held !== 'string') return this.#hold(held, lease)
      if (held === errors.LEASE_NOT_FOUND.message) return this.#revoke(lease)
      if (held !== TIMEOUT) await this.#think()
    }
    // A failed call may have left its key.
    if (this.#prng.perMille(500)) await this.#revoke(lease)
    else await this.#release({ key: bytesFromLatin1(`${name}/${lease.toString(16)}`) })
  }

  async #acquire(name: Uint8Array, lease: LeaseId, isElection: boolean): Promise<Outcome<Held>> {
    const { checker } = this.#context
    if (!isElection) {
      return this.#call(METHODS.lock, { name, lease }, ({ key, header }) =>
        checker.onAcquired(latin1FromBytes(key), header?.revision ?? 0),
      )
    }
    const value = bytesFromLatin1(this.#prng.pick(['a', 'a', 'b']))
    const won = await this.#call(METHODS.campaign, { name, lease, value }, ({ leader }) =>
      checker.onAcquired(latin1FromBytes(leader?.key ?? name), leader?.rev ?? 0),
    )
    if (typeof won === 'string') return won
    return won.leader === undefined
      ? 'no leader'
      : { key: won.leader.key, leader: won.leader, header: won.header }
  }

  async #hold(held: Held, lease: LeaseId): Promise<void> {
    await this.#think()
    const { leader, header } = held
    if (leader !== undefined && this.#prng.perMille(200))
      await this.#call(METHODS.proclaim, { leader, value: bytesFromLatin1('c') })
    // A compaction ends the watches of the waiters that lag.
    if (header !== undefined && this.#prng.perMille(20))
      await this.#call(METHODS.compact, { revision: header.revision })
    if (this.#prng.perMille(100) || !(await this.#release(held))) await this.#revoke(lease)
  }

  async #release({ key, leader }: Omit<Held, 'header'>): Promise<boolean> {
    const release: Release = this.#context.checker.onRelease(latin1FromBytes(key), leader?.rev)
    const onResponse = ({ header }: { header: ResponseHeader | undefined }): void => {
      release.revision = header?.revision
    }
    const outcome = await (leader !== undefined
      ? this.#call(METHODS.resign, { leader }, onResponse)
      : this.#prng.perMille(900)
        ? this.#call(METHODS.unlock, { key }, onResponse)
        : this.#call(METHODS.deleteRange, { key }, onResponse))
    return typeof outcome !== 'string'
  }

  async #revoke(lease: LeaseId): Promise<void> {
    const { leases } = this.#context
    if (leases.get(this.#slot) === lease) leases.delete(this.#slot)
    await this.#call(METHODS.leaseRevoke, { ID: lease })
  }

  /** Calls a random member. `onResponse` runs when it responds, even if the client has left. */
  #call<Request, Response extends object>(
    method: CalledMethod<Request, Response>,
    request: Request,
    onResponse?: (response: Response) => void,
  ): Promise<Outcome<Response>> {
    const { world, nodes, options, serverOf } = this.#context
    const node = this.#prng.pick(nodes)
    const { incarnation } = node
    const server = serverOf(node)
    const cancel = new AbortController()
    const mayBeLate = method.path === METHODS.lock.path || method.path === METHODS.campaign.path
    const timeoutUs = 1000 + this.#prng.skewed(options.timeoutMeanMs * (mayBeLate ? 1000 : 5000))
    const arrivalUs = this.#delayUs(mayBeLate)
    const cancelUs = Math.max(arrivalUs, timeoutUs + this.#delayUs(mayBeLate))
    return new Promise((resolve) => {
      const respond = (outcome: Outcome<Response>): void => {
        skipCancellation()
        if (node.incarnation !== incarnation) return
        const text = typeof outcome === 'string' ? outcome : 'OK'
        world.trace.event(node.place, `${method.path} of client ${this.#id}: ${text}`)
        if (typeof outcome !== 'string') onResponse?.(outcome)
        world.queue.after(this.#delayUs(false), () => resolve(outcome))
      }
      const serve = (): void => {
        world.trace.event(node.place, `${method.path} of client ${this.#id} arrives`)
        server?.channel
          .unary(method, request, { signal: cancel.signal, remoteAddress: `client-${this.#id}` })
          .then(respond, (error: Error) => respond(error.message))
      }
      if (server === undefined) world.queue.after(arrivalUs, () => resolve('connection refused'))
      else world.queue.after(arrivalUs, () => node.run(incarnation, serve))
      world.queue.after(timeoutUs, () => resolve(TIMEOUT))
      const skipCancellation = world.queue.after(cancelUs, () =>
        node.run(incarnation, () => cancel.abort()),
      )
    })
  }

  #delayUs(mayBeLate: boolean): number {
    const { latePerMille, timeoutMeanMs } = this.#context.options
    const isLate = mayBeLate && this.#prng.perMille(latePerMille)
    return this.#prng.skewed(isLate ? 2 * timeoutMeanMs * 1000 : DELAY_MEAN_US)
  }

  #think(): Promise<void> {
    const { world, thinkMeanMs } = this.#context
    return new Promise((resolve) => {
      world.queue.after(this.#prng.skewed(thinkMeanMs * 1000), resolve)
    })
  }
}
