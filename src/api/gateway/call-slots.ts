import type { Duplex } from 'node:stream'
import { CANCELLED, DEADLINE_EXCEEDED } from '../../net/grpc/call-failures.js'
import type { MemoryCallOptions } from '../../net/grpc/memory-call.js'
import { RpcError } from '../../net/grpc/rpc-error.js'
import { setTimeout } from '../../platform/timers.js'
import type { RpcFailure } from '../../ports/rpc.js'

/**
 * A semaphore that limits the gateway's concurrent calls. etcd's gateway is a single gRPC client of
 * its member, so `--max-concurrent-streams` applies to all gateway clients together. When all slots
 * are taken, a call waits for another to finish.
 */
export class CallSlots {
  readonly #count: number
  #taken = 0
  /** Waiting calls, in arrival order. */
  readonly #waiting = new Set<() => void>()

  constructor(count: number) {
    this.#count = count
  }

  /** Acquires a slot if one is free. */
  tryAcquire(): boolean {
    if (this.#taken >= this.#count) return false
    this.#taken++
    return true
  }

  /**
   * Waits for a slot. Resolves to the call options with the remaining timeout; rejects with an
   * RpcError if the deadline passes or the client disconnects.
   */
  async acquire(client: Duplex, options: MemoryCallOptions): Promise<MemoryCallOptions> {
    if (this.tryAcquire()) return options
    const { timeoutMs } = options
    const startedMs = performance.now()
    await this.#waitForSlot(client, timeoutMs)
    if (timeoutMs === undefined) return options
    return { ...options, timeoutMs: Math.max(0, timeoutMs - (performance.now() - startedMs)) }
  }

  /** Releases a slot, to the longest-waiting call if there is one. */
  release(): void {
    const [next] = this.#waiting
    if (next === undefined) this.#taken--
    else next()
  }

  #waitForSlot(client: Duplex, timeoutMs: number | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const stopWaiting = (): void => {
        this.#waiting.delete(begin)
        clearTimeout(timer)
        client.off('end', hangUp)
        client.off('close', hangUp)
      }
      const fail = (failure: RpcFailure): void => {
        stopWaiting()
        reject(new RpcError(failure))
      }
      const begin = (): void => {
        stopWaiting()
        resolve()
      }
      const hangUp = (): void => fail(CANCELLED)
      const timer =
        timeoutMs === undefined ? undefined : setTimeout(() => fail(DEADLINE_EXCEEDED), timeoutMs)
      this.#waiting.add(begin)
      client.on('end', hangUp)
      client.on('close', hangUp)
      if (client.readableEnded || client.destroyed) hangUp()
    })
  }
}
