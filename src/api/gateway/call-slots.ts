/**
 * Limits the gateway's concurrent calls. etcd's gateway is a single gRPC client of its member, so
 * `--max-concurrent-streams` applies to all gateway clients together.
 */
import type { Duplex } from 'node:stream'
import type { Semaphore } from '../../base/scheduling/semaphore.js'
import { CANCELLED, DEADLINE_EXCEEDED } from '../../net/grpc/call-failures.js'
import type { MemoryCallOptions } from '../../net/grpc/memory-call.js'
import { RpcError } from '../../net/grpc/rpc-error.js'
import { setTimeout } from '../../platform/timers.js'
import type { RpcFailure } from '../../ports/rpc.js'

/** Each waiting call is a client of its own, so calls get their slots in arrival order. */
let waiterCount = 0

/**
 * Waits for a slot. Resolves to the call options with the remaining timeout; rejects with an
 * RpcError if the deadline passes or the client disconnects.
 */
export async function acquireSlot(
  slots: Semaphore,
  client: Duplex,
  options: MemoryCallOptions,
): Promise<MemoryCallOptions> {
  if (slots.tryAcquire()) return options
  const { timeoutMs } = options
  const startedMs = performance.now()
  await waitForSlot(slots, client, timeoutMs)
  if (timeoutMs === undefined) return options
  return { ...options, timeoutMs: Math.max(0, timeoutMs - (performance.now() - startedMs)) }
}

function waitForSlot(slots: Semaphore, client: Duplex, timeoutMs?: number): Promise<void> {
  const waiter = String(waiterCount++)
  return new Promise((resolve, reject) => {
    const stopWaiting = (failure?: RpcFailure): void => {
      slots.cancel(waiter)
      clearTimeout(timer)
      client.off('end', hangUp).off('close', hangUp)
      if (failure === undefined) resolve()
      else reject(new RpcError(failure))
    }
    const hangUp = (): void => stopWaiting(CANCELLED)
    const expire = (): void => stopWaiting(DEADLINE_EXCEEDED)
    const timer = timeoutMs === undefined ? undefined : setTimeout(expire, timeoutMs)
    client.on('end', hangUp).on('close', hangUp)
    if (client.readableEnded || client.destroyed) hangUp()
    else slots.acquire(waiter, stopWaiting)
  })
}
