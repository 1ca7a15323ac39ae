import { STATUS } from '../../net/grpc/status.js'
import { monotonicMs } from '../../platform/timers.js'
import { ClientError } from '../client-error.js'
import { CANCELLED, CLOSED, type Deadline, onDeadline } from '../deadline.js'
import type { Connection } from './endpoint-connection.js'
import type { Liveness } from './liveness.js'

/** The end of a connection error, without the address: `connection refused`. */
const causeOf = (failure: Connection['failure']): string | undefined =>
  failure?.message.split(': ').at(-1)

const isReady = (one: Connection): boolean => one.isReady
const isResponsive = (one: Connection): boolean => one.isReady && one.liveness?.isSilent !== true
const isPreferred = (one: Connection): boolean => isResponsive(one) && !one.isOnProbation

/** The connections to a cluster. Calls are distributed round-robin over the best ready ones. */
export class Connections {
  #connections: readonly Connection[] = []
  /** Removed connections that still have calls in flight. */
  #draining: readonly Connection[] = []
  #nextIndex = 0
  #isClosed = false
  #disconnectedMs = 0
  readonly #waiting = new Set<() => void>()
  readonly #silenceListeners = new Map<(hasAlternative: boolean) => void, Liveness>()

  /** Replaces the connections. A removed one finishes its calls and gets no new ones. */
  set(connections: readonly Connection[]): void {
    const removed = this.#connections.filter((one) => !connections.includes(one))
    for (const one of removed) one.drain()
    this.#draining = [...this.#draining, ...removed].filter(({ isDrained: isOver }) => !isOver)
    this.#connections = connections
    this.onChange()
  }

  get all(): readonly Connection[] {
    return this.#connections
  }

  /** Called when the state of a connection changes. */
  readonly onChange = (): void => {
    if (!this.#connections.some(isReady)) this.#disconnectedMs = monotonicMs()
    for (const wake of [...this.#waiting]) wake()
    for (const [listener, { isSilent }] of this.#silenceListeners)
      if (isSilent) listener(this.#connections.some(isResponsive))
  }

  /** Calls `listener` at each change while a session is silent. Returns a function to stop that. */
  whileSilent(liveness: Liveness, listener: (hasAlternative: boolean) => void): () => void {
    this.#silenceListeners.set(listener, liveness)
    return () => this.#silenceListeners.delete(listener)
  }

  /** Whether another server than that of `connection` can take calls. */
  hasAlternativeTo(connection: Connection): boolean {
    return this.#connections.some((one) => one !== connection && isPreferred(one))
  }

  close(): void {
    this.#isClosed = true
    this.set([])
    for (const one of this.#draining) one.close()
  }

  /**
   * The next ready connection. Waits for one until the deadline, and then rejects with the last
   * connection error.
   */
  async next(deadline: Deadline): Promise<Connection> {
    for (;;) {
      if (this.#isClosed) throw new ClientError(CLOSED)
      const ready = this.#pick(isPreferred) ?? this.#pick(isResponsive) ?? this.#pick(isReady)
      if (ready !== undefined) return ready
      if (deadline.signal?.aborted === true) throw new ClientError({ ...CANCELLED, isUnsent: true })
      if (monotonicMs() >= deadline.untilMs) throw this.#failure()
      await this.#change(deadline)
    }
  }

  /** Waits like `next`. Resolves to the last time at which no server could be reached. */
  async connected(deadline: Deadline): Promise<number> {
    if (!this.#connections.some(isReady)) await this.next(deadline)
    return this.#disconnectedMs
  }

  #pick(isEligible: (one: Connection) => boolean): Connection | undefined {
    const all = this.#connections
    for (const one of all) one.open()
    for (let step = 0; step < all.length; step += 1) {
      const one = all[(this.#nextIndex + step) % all.length]
      if (one === undefined || !isEligible(one)) continue
      this.#nextIndex = (this.#nextIndex + step + 1) % all.length
      return one
    }
    return undefined
  }

  #failure(): ClientError {
    const last = this.#connections.find(({ failure }) => failure !== undefined)?.failure
    const message = `latest balancer error: ${last?.message ?? 'no connection in time'}`
    const endpoints = this.#connections
      .filter(({ failure }) => causeOf(failure) === causeOf(last))
      .map(({ endpoint }) => endpoint.text)
    const status = STATUS.DEADLINE_EXCEEDED
    return new ClientError({ status, message, isUnsent: true, endpoints }, last)
  }

  #change(deadline: Deadline): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        release()
        this.#waiting.delete(wake)
        resolve()
      }
      this.#waiting.add(wake)
      const release = onDeadline(deadline, wake)
    })
  }
}
