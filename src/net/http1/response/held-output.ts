import type { Writable } from 'node:stream'
import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import { resetConnection } from '../../../runtime/tcp-state.js'

/** Less buffered output counts as part of the connection. */
const UNCOUNTED_BYTES = 8 * 1024
/** Less output closes its connection only if it stalls, because TLS buffers every write. */
const TOLERATED_BYTES = 64 * 1024
const NO_BYTES = new Uint8Array(0)
/** How long a client may leave output unread while the budget for output is exhausted. */
const STALL_MS_WHEN_EXHAUSTED = 3000

/** The bytes that are reserved for each stream with buffered output. */
const held = new WeakMap<Writable, { bytes: number }>()

/** `out` is a socket or an HTTP response. */
const socketOf = (out: Writable & { socket?: Writable | null }): Writable => out.socket ?? out

function closeIfExhausted(budget: MemoryBudget, out: Writable): void {
  if (!budget.isExhausted('output')) return
  budget.recordRejection('output')
  // After an orderly close, the kernel would keep the unsent data for minutes.
  if (budget.isShortOfMemory) resetConnection(socketOf(out))
  out.destroy()
}

/** Closes the connection if it stalls while the budget is exhausted, until the result is called. */
export function closeIfStalled(budget: MemoryBudget, out: Writable): () => void {
  const check = (): void => {
    // While the server itself holds back the output, the client cannot show any progress.
    if (socketOf(out).writableCorked === 0) closeIfExhausted(budget, out)
  }
  const timer = setInterval(check, STALL_MS_WHEN_EXHAUSTED).unref()
  return () => clearInterval(timer)
}

/**
 * Accounts for the output that a socket or a response has buffered, until it drains. Call it after
 * a write. If the budget for output is exhausted, the connection is closed instead.
 */
export function holdOutput(budget: MemoryBudget, out: Writable): void {
  const bytes = out.writableLength
  if (bytes <= UNCOUNTED_BYTES || out.destroyed || out.writableEnded) return
  if (bytes > TOLERATED_BYTES) closeIfExhausted(budget, out)
  if (out.destroyed) return
  const earlier = held.get(out)
  const reservation = earlier ?? { bytes: 0 }
  budget.release('output', reservation.bytes)
  budget.reserve('output', bytes)
  reservation.bytes = bytes
  if (earlier !== undefined) return
  held.set(out, reservation)
  const stopChecks = closeIfStalled(budget, out)
  const release = (): void => {
    if (held.get(out) !== reservation) return
    stopChecks()
    out.off('drain', release).off('close', release)
    held.delete(out)
    budget.release('output', reservation.bytes)
  }
  // It must run before the listeners that write more.
  out.prependListener('drain', release).on('close', release)
  if (out.writableNeedDrain) return
  // Output below the stream's high-water mark causes no `drain`.
  out.write(NO_BYTES, () => {
    release()
    holdOutput(budget, out)
  })
}
