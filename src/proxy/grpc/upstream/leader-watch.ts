import { errors } from '../../../base/errors.js'
import type { EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { METHODS } from '../../../client/methods.js'
import { sleep } from '../../../platform/timers.js'
import type { CallContext } from '../../../ports/rpc.js'

/** Delay between attempts to open the stream, ms. */
const RETRY_PAUSE_MS = 100

/** Notifies client streams that require a leader when the leader is lost. */
export class LeaderWatch {
  readonly #client: EtcdClient
  readonly #guarded = new Set<() => void>()
  readonly #stopping = new AbortController()

  constructor(client: EtcdClient) {
    this.#client = client
  }

  /**
   * Keeps open a watch stream without watches, which needs no key permission. The member closes it
   * when the leader is lost.
   */
  async start(): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      try {
        const stream = this.#client.stream(METHODS.watch, { requireLeader: true, signal })
        for await (const _ of stream.responses);
      } catch (error) {
        if (ClientError.from(error).message === errors.NO_LEADER.message) this.#notifyLost()
      }
      await sleep(RETRY_PAUSE_MS, signal)
    }
  }

  stop(): void {
    this.#stopping.abort()
  }

  /**
   * Calls `onLost` once when the leader is lost, if the client set `hasleader`. Returns a function
   * that unsubscribes.
   */
  guard(call: CallContext, onLost: () => void): () => void {
    if (call.metadata('hasleader') !== 'true') return () => undefined
    this.#guarded.add(onLost)
    return () => {
      this.#guarded.delete(onLost)
    }
  }

  #notifyLost(): void {
    const lost = [...this.#guarded]
    this.#guarded.clear()
    for (const onLost of lost) onLost()
  }
}
