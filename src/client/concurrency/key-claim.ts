import { sleep } from '../../platform/timers.js'
import type { CoreClient } from '../client.js'
import { ClientError } from '../client-error.js'
import { deadlineOf, onDeadline, withDeadline } from '../deadline.js'
import { CLIENT_FAILURES } from '../error-codes.js'
import { Lease } from '../lease/lease.js'
import { METHODS } from '../methods.js'
import { isTransient } from '../recovery.js'
import { keyOf, leaveQueue, untilEvent, type WaitOptions } from './waiter-queue.js'

/** Delay before a retry in the background. */
const RETRY_DELAY_MS = 500
/** How long after a request was abandoned a member that was frozen may still apply it, ms. */
const LATE_REQUEST_MS_MAX = 3_600_000

/** The claims for each key, in order of arrival. The first claim is granted. */
const queues = new Map<string, Set<KeyClaim>>()
/** The keys for which `deleteOrphans` is running, each with the function that stops it. */
const guards = new Map<string, () => void>()

/**
 * One caller's exclusive use of the key that a lease has in a lock's queue. The cluster cannot tell
 * callers with the same lease apart, so they wait for each other in this process.
 */
export class KeyClaim {
  /** The create revision of the key, once the caller holds the lock. */
  heldSince: number | undefined
  readonly #client: CoreClient
  readonly #lease: Lease
  readonly #name: Uint8Array
  readonly #key: Uint8Array
  readonly #id: string
  /** The options of the calls that no caller waits for. The signal aborts when the lease ends. */
  readonly #background: Required<WaitOptions>
  #onGranted: (() => void) | undefined
  #detach: (() => void) | undefined

  constructor(client: CoreClient, lease: Lease, name: Uint8Array, timeoutMs: number) {
    this.#client = client
    this.#lease = lease
    this.#name = name
    this.#key = keyOf(name, lease.id)
    this.#id = Buffer.from(this.#key).toString('latin1')
    this.#background = { timeoutMs, signal: Lease.endOf(lease) }
  }

  /**
   * Waits until the earlier claims are freed. If `isNonBlocking`, returns false instead of waiting.
   * Call `free` in either case.
   */
  async take(isNonBlocking: boolean, signal: AbortSignal): Promise<boolean> {
    const granted = new Promise<void>((resolve) => {
      this.#onGranted = resolve
    })
    this.#enqueue()
    const first = this.#first
    if (first === this || first === undefined) return true
    // A holder whose key was deleted may try to lock again without releasing first, so free its
    // claim here.
    if (first.heldSince !== undefined) {
      const found = await this.#read(signal).catch(() => undefined)
      if (found !== undefined && found.createdAt !== first.heldSince) first.free()
    }
    if (isNonBlocking && this.#first !== this) return false
    await withDeadline(deadlineOf({ signal }), granted)
    if (this.#background.signal.aborted) throw new ClientError(CLIENT_FAILURES.SESSION_EXPIRED)
    return true
  }

  /** Lets the next caller use the key. It may be called repeatedly. */
  free(): void {
    this.#detach?.()
    queues.get(this.#id)?.delete(this)
    const next = this.#first
    if (next === undefined) queues.delete(this.#id)
    else next.#onGranted?.()
  }

  /**
   * Deletes the key and frees the claim. After a transient failure, this rejects, but keeps
   * retrying in the background. It keeps the claim meanwhile, because the failed request could
   * still delete a key that the next caller has adopted.
   */
  async deleteKey(createdAt: number, options: WaitOptions): Promise<void> {
    const waiter = { client: this.#client, key: this.#key, createdAt }
    try {
      await leaveQueue(waiter, options)
      this.free()
    } catch (error) {
      const retry = async (): Promise<boolean> => {
        await leaveQueue(waiter, this.#background)
        return true
      }
      void repeat(retry, this.#background.signal).then(() => this.free())
      throw error
    }
  }

  /**
   * Deletes the key whenever it exists without a claim. Use this after a request to create the key
   * has failed: the request may be applied later, and the key would then block the lock for as long
   * as the lease lives.
   */
  async deleteOrphans(): Promise<void> {
    const stopping = new AbortController()
    const stop = (): void => stopping.abort()
    guards.get(this.#id)?.()
    guards.set(this.#id, stop)
    const deadline = deadlineOf({ ...this.#background, timeoutMs: LATE_REQUEST_MS_MAX })
    const release = onDeadline(deadline, stop)
    const { signal } = stopping
    await repeat(async () => {
      const { createdAt, next } = await this.#read(signal)
      if (createdAt === undefined) await untilEvent(this.#client, this.#key, 'PUT', next, signal)
      else if (this.#first === undefined) {
        const claim = new KeyClaim(
          this.#client,
          this.#lease,
          this.#name,
          this.#background.timeoutMs,
        )
        claim.#enqueue()
        await claim.deleteKey(createdAt, this.#background)
      } else if (this.#first.heldSince === createdAt)
        await untilEvent(this.#client, this.#key, 'DELETE', next, signal)
      return false
    }, signal)
    release()
    if (guards.get(this.#id) === stop) guards.delete(this.#id)
  }

  get #first(): KeyClaim | undefined {
    const [first] = queues.get(this.#id) ?? []
    return first
  }

  #enqueue(): void {
    queues.set(this.#id, (queues.get(this.#id) ?? new Set<KeyClaim>()).add(this))
    this.#detach = onDeadline(deadlineOf({ signal: this.#background.signal }), () => this.free())
  }

  async #read(signal: AbortSignal): Promise<{ createdAt: number | undefined; next: number }> {
    const options = { ...this.#background, signal }
    const { kvs, header } = await this.#client.call(METHODS.range, { key: this.#key }, options)
    return { createdAt: kvs[0]?.createRevision, next: (header?.revision ?? 0) + 1 }
  }
}

/** Runs `step` until it returns true or fails permanently, or the signal aborts. */
async function repeat(step: () => Promise<boolean>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    if (await step().catch((error: unknown) => !isTransient(ClientError.from(error)))) return
    await sleep(RETRY_DELAY_MS, signal)
  }
}
