import type { Server } from 'node:net'
import { BACKLOG } from './backlog.js'
import { duplicateHandle } from './duplicate-handle.js'
import { type Handle, handleOf } from './socket-transfer.js'

/** Additional descriptors of one listening socket. */
export const DUPLICATES_MAX = 31
/** Consecutive iterations with a new connection that indicate a backlog, and not a coincidence. */
const BACKLOG_ITERATIONS_MIN = 4

/**
 * Lets a server accept many connections per event-loop iteration. libuv accepts only one for each
 * listening descriptor (nodejs/node#57364), which is too few when iterations are long. While
 * connections wait, the socket therefore gets one more descriptor per iteration. The first
 * iteration without a new connection closes them all, so they cost an idle server nothing.
 */
export class AcceptBatcher {
  readonly #server: Server
  readonly #isAllowed: () => boolean
  /**
   * The duplicates of the listening descriptor. The array is replaced when they are closed, so that
   * a duplicate that is still in flight is closed when it arrives.
   */
  #duplicates: Handle[] = []
  /** Resolves when the duplicate that is in flight has arrived. */
  #inFlight: Promise<void> | undefined
  /** Connections of this iteration. */
  #acceptedCount = 0
  /** Consecutive earlier iterations that had a connection. */
  #iterationCount = 0

  /** `isAllowed` is checked after each connection. While it is false, there are no duplicates. */
  constructor(server: Server, isAllowed: () => boolean) {
    this.#server = server
    this.#isAllowed = isAllowed
    server.on('connection', () => {
      if (this.#acceptedCount++ === 0 && this.#iterationCount === 0) setImmediate(this.#review)
      if (!isAllowed()) this.closeDuplicates()
    })
  }

  /**
   * Call this when the server closes: any duplicate keeps the port bound. If one is in flight,
   * returns a promise that resolves when it is closed too.
   */
  closeDuplicates(): Promise<void> | undefined {
    for (const duplicate of this.#duplicates) duplicate.close()
    this.#duplicates = []
    return this.#inFlight
  }

  readonly #review = (): void => {
    const acceptedCount = this.#acceptedCount
    this.#acceptedCount = 0
    if (acceptedCount === 0) {
      this.#iterationCount = 0
      this.closeDuplicates()
      return
    }
    this.#iterationCount++
    setImmediate(this.#review)
    // The listener is saturated if every descriptor has accepted a connection, except for the
    // newest, which has not been polled yet.
    const isSaturated = acceptedCount >= this.#duplicates.length
    if (isSaturated && this.#iterationCount >= BACKLOG_ITERATIONS_MIN) this.#addDuplicate()
  }

  #addDuplicate(): void {
    const original = handleOf(this.#server)
    const duplicates = this.#duplicates
    if (this.#inFlight || duplicates.length >= DUPLICATES_MAX || !this.#isAllowed()) return
    // A closed server has no handle. In a worker of `node:cluster`, the handle has no descriptor.
    if (original?.fd === undefined) return
    let onArrival: () => void
    const isSent = duplicateHandle(original, (duplicate) => {
      this.#inFlight = undefined
      onArrival()
      if (duplicate === undefined) return
      // The server treats these connections as its own, with its options and `maxConnections`.
      duplicate.onconnection = (status, accepted) => original.onconnection(status, accepted)
      const isWanted = duplicates === this.#duplicates
      if (isWanted && duplicate.listen(BACKLOG) === 0) duplicates.push(duplicate)
      else duplicate.close()
    })
    if (!isSent) return
    this.#inFlight = new Promise((resolve) => {
      onArrival = resolve
    })
  }
}
