import type { Duplex } from 'node:stream'
import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'

/** A paused connection holds the rest of one read of 64 KiB, and Node.js buffers one more. */
export const PAUSED_INPUT_BYTES = 128 * 1024

/**
 * A connection can pass from the fast path to Node's server. Not a WeakSet, for the reason that
 * `request-memory.ts` gives.
 */
const IS_CHARGED = Symbol('is charged')
type MarkedSocket = Duplex & { [IS_CHARGED]?: true }

/**
 * Reserves memory whenever the socket is paused, usually for pipelined requests, and closes the
 * connection if it does not fit. Idempotent.
 */
export function chargePausedInput(budget: MemoryBudget, socket: MarkedSocket): void {
  if (socket[IS_CHARGED]) return
  socket[IS_CHARGED] = true
  let isReserved = false
  // `resume` is emitted later, when the socket may be paused again.
  const update = (): void => {
    const isPaused = socket.isPaused() && !socket.destroyed
    if (isPaused === isReserved) return
    isReserved = isPaused && budget.tryReserve('requests', PAUSED_INPUT_BYTES)
    if (!isPaused) budget.release('requests', PAUSED_INPUT_BYTES)
    else if (!isReserved) setImmediate(closeIfStillPaused)
  }
  // The socket of any request may be paused briefly, even that of a health check.
  const closeIfStillPaused = (): void => {
    if (socket.isPaused() && !isReserved) socket.destroy()
  }
  socket.on('pause', update).on('resume', update).on('close', update)
}
