/** The clients, watchers, leases and compactions that run while faults are injected. */

import { revision as toRevision } from '../../../../src/base/ids.js'
import { METHODS } from '../../../../src/client/methods.js'
import type { MemberProcess } from '../../interop/support/member-process.js'
import { pause } from '../../interop/support/until.js'
import type { Arena, User } from '../arena.js'
import { History } from '../checks/history.js'
import { pick, type Random } from '../random.js'
import { SLOWDOWN } from '../slowdown.js'
import { attempt } from './connection.js'
import { LeaseHolder } from './lease-holder.js'
import { RecordingClient } from './recording-client.js'
import { Requests, type WorkloadName } from './requests.js'
import { Watcher } from './watcher.js'

const CLIENTS = 6
/** Watchers that start again and again, at any member and revision. */
const ROAMING_WATCHERS = 3
const REQUEST_TIMEOUT_MS = 2000 * SLOWDOWN
/** A client pauses for up to this long between two requests. */
const THINK_MS_MAX = 40
const LEASE_INTERVAL_MS = 200

export class Workload {
  readonly history = new History()
  readonly requests: Requests
  /** One for each member, for the whole run. */
  readonly watchers: readonly Watcher[]
  /** Each client has a connection to each member. */
  readonly clients: readonly (readonly RecordingClient[])[]
  /** The highest revision whose compaction was acknowledged. */
  compacted = 0
  readonly #arena: Arena
  readonly #random: Random
  readonly #watchClients: readonly RecordingClient[]
  #loops: Promise<void>[] = []
  #isRunning = false

  constructor(arena: Arena, random: Random) {
    this.#arena = arena
    this.#random = random
    this.requests = new Requests(random, this.history)
    const connectAll = (user: User): RecordingClient[] =>
      arena.members.map((member) => this.connect(member, user))
    this.clients = Array.from({ length: CLIENTS }, (_, at) =>
      connectAll(at % 2 === 0 ? 'certificate' : 'token'),
    )
    this.#watchClients = connectAll('certificate')
    this.watchers = this.#watchClients.map((client) => new Watcher(client, this.history, 2))
  }

  /** A client with a new connection. The caller resets the connection when it is done. */
  connect(member: MemberProcess, user: User = 'certificate'): RecordingClient {
    return new RecordingClient(member.name, this.#arena.connect(member, user), this.history)
  }

  start(name: WorkloadName): void {
    this.#isRunning = true
    this.#loops = [
      ...this.clients.map((clients) => this.#sendRequests(clients, name)),
      ...Array.from({ length: ROAMING_WATCHERS }, () => this.#roam()),
      ...this.#arena.members.map((member) => this.#holdLeases(member)),
      this.#compactRegularly(),
    ]
  }

  /** Resolves when no call is in flight. */
  async stop(): Promise<void> {
    this.#isRunning = false
    await Promise.all(this.#loops)
  }

  async close(): Promise<void> {
    await this.stop()
    for (const watcher of this.watchers) watcher.close()
    for (const { connection } of [...this.clients.flat(), ...this.#watchClients]) connection.reset()
  }

  /** Compacts up to a revision whose events are known, and often up to the newest one. */
  async compact(member: MemberProcess): Promise<void> {
    const { history } = this
    const span = Math.min(history.watched, history.acknowledged) - history.compactionRequested
    if (span <= 0) return
    history.compactionRequested += span - this.#random(pick(this.#random, [1, span]))
    const revision = toRevision(history.compactionRequested)
    const options = { timeoutMs: REQUEST_TIMEOUT_MS }
    if (await attempt(this.#arena.admin(member).call(METHODS.compact, { revision }, options))) {
      this.compacted = Math.max(this.compacted, revision)
    }
  }

  async #sendRequests(clients: readonly RecordingClient[], name: WorkloadName): Promise<void> {
    const random = this.#random
    let client = pick(random, clients)
    while (this.#isRunning) {
      const request = this.requests.draw(name)
      const { outcome } = await client.send(request, { timeoutMs: REQUEST_TIMEOUT_MS })
      if (outcome === undefined || random(20) === 0) client = pick(random, clients)
      await this.#idle(random(THINK_MS_MAX))
    }
  }

  async #roam(): Promise<void> {
    const { history } = this
    const random = this.#random
    while (this.#isRunning) {
      const oldest = Math.max(2, history.oldest, history.compactionRequested - 1)
      const recent = Math.max(oldest, history.watched - random(40))
      const future = history.watched + 1 + random(20)
      const start = pick(random, [oldest, oldest + 1, recent, recent, recent, recent, future])
      const watcher = new Watcher(pick(random, this.#watchClients), history, start)
      await this.#idle(100 + random(1000))
      watcher.close()
    }
  }

  /**
   * Renews a lease through one member until that fails or the lease is abandoned at random, and then
   * polls all members for its expiry. The last renewal of a deposed leader is the one at risk.
   */
  async #holdLeases(member: MemberProcess): Promise<void> {
    const random = this.#random
    const lease = new LeaseHolder(this.#arena, this.history)
    for (let isRenewing = true; this.#isRunning; await this.#idle(LEASE_INTERVAL_MS)) {
      if (isRenewing) isRenewing = (await attempt(lease.renew(member))) === true && random(20) > 0
      else
        isRenewing = (await attempt(lease.hasExpired(pick(random, this.#arena.members)))) === true
    }
  }

  async #compactRegularly(): Promise<void> {
    for (;;) {
      await this.#idle(this.#random(3000))
      if (!this.#isRunning) return
      await this.compact(pick(this.#random, this.#arena.members))
    }
  }

  /** Pauses for `ms` and while the cluster is starved, but not beyond the end of the workload. */
  async #idle(ms: number): Promise<void> {
    const endMs = performance.now() + ms
    do await pause(Math.min(ms, 25))
    while (this.#isRunning && (performance.now() < endMs || this.#arena.isStarved))
  }
}
