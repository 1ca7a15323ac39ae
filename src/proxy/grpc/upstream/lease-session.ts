import { type LeaseId, leaseId } from '../../../base/ids.js'
import type { EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { Lease } from '../../../client/lease/lease.js'
import { sleep } from '../../../platform/timers.js'
import type { Log } from '../../../ports/log.js'

/** Delay between attempts to obtain a lease, ms. */
const RETRY_PAUSE_MS = 1000
/** Timeouts for granting and revoking a lease, ms. */
const GRANT_TIMEOUT_MS = 5000
const REVOKE_TIMEOUT_MS = 1000

interface LeaseSessionOptions {
  readonly client: EtcdClient
  readonly ttlSeconds: number
  readonly log: Log
  /**
   * Called with each new lease, to write the keys attached to it. If it rejects, another lease is
   * tried.
   */
  readonly onGranted?: (lease: LeaseId) => Promise<void>
  /**
   * The lease was lost, abandoned or revoked: nothing that depends on it is valid any more.
   * `reason` says why a new one follows; undefined = the session was stopped.
   */
  readonly onEnd: (reason?: string) => void
}

/** A lease that is kept alive, and replaced by another when it is lost. */
export class LeaseSession {
  readonly #options: LeaseSessionOptions
  readonly #stopping = new AbortController()
  #held: Lease | undefined

  constructor(options: LeaseSessionOptions) {
    this.#options = options
  }

  /** The lease, while it is certain not to have expired; otherwise undefined. */
  get lease(): LeaseId | undefined {
    const held = this.#held
    return held === undefined || held.lost.aborted ? undefined : leaseId(held.id)
  }

  /** Resolves once there is a lease, or the session is stopped. */
  async start(): Promise<void> {
    const { client, ttlSeconds, log, onGranted } = this.#options
    const { signal } = this.#stopping
    while (!signal.aborted) {
      let granted: Lease | undefined
      try {
        granted = await Lease.grant(client, ttlSeconds, { timeoutMs: GRANT_TIMEOUT_MS, signal })
        await onGranted?.(leaseId(granted.id))
        for (const over of [signal, granted.lost]) over.throwIfAborted()
        this.#held = granted
        granted.lost.addEventListener('abort', () => this.abandon('it was not renewed in time'))
        return
      } catch (error) {
        const { message } = ClientError.from(error)
        if (!signal.aborted) log.warn('failed to create a session', { error: message })
        await revoke(granted)
      }
      await sleep(RETRY_PAUSE_MS, signal)
    }
  }

  /** Revokes the lease, so that others need not wait for it to expire. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    await this.#end()
  }

  /** Revokes the lease, with everything that depends on it, and obtains a new one. */
  abandon(reason: string): void {
    if (this.#held === undefined) return
    void this.#end(reason)
    void sleep(RETRY_PAUSE_MS, this.#stopping.signal).then(() => this.start())
  }

  #end(reason?: string): Promise<void> {
    const held = this.#held
    this.#held = undefined
    if (held !== undefined) this.#options.onEnd(reason)
    return revoke(held)
  }
}

/** Ignores errors: a lease that cannot be revoked expires. */
async function revoke(lease: Lease | undefined): Promise<void> {
  await lease?.revoke({ timeoutMs: REVOKE_TIMEOUT_MS }).catch(ClientError.from)
}
