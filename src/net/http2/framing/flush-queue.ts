/** A connection that buffers its output. */
export interface Flushable {
  /** Writes all buffered output to the socket at once. Does nothing if there is none. */
  flush(): void
}

/**
 * With this many unflushed connections the queue flushes early, because each holds an output
 * buffer.
 */
const DIRTY_MAX = 512
/**
 * A promise callback runs as soon as the current callback returns, and saves about 30 function
 * calls in Node.js.
 */
const resolved = Promise.resolve()

/**
 * The connections with buffered output. They are flushed once per event-loop iteration: by an
 * explicit `flush`, or else in a microtask after the current callback.
 */
export class FlushQueue {
  #dirty: Flushable[] = []
  #spare: Flushable[] = []
  #isScheduled = false
  readonly #run = (): void => {
    this.#isScheduled = false
    this.flush()
  }

  /** A connection adds itself once between two flushes. */
  add(connection: Flushable): void {
    if (this.#dirty.length >= DIRTY_MAX) this.flush()
    this.#dirty.push(connection)
    if (this.#isScheduled) return
    this.#isScheduled = true
    void resolved.then(this.#run)
  }

  /** Flushes all connections now. Connections that are added meanwhile wait for the next flush. */
  flush(): void {
    const dirty = this.#dirty
    if (dirty.length === 0) return
    this.#dirty = this.#spare
    this.#spare = []
    for (const connection of dirty) connection.flush()
    dirty.length = 0
    this.#spare = dirty
  }
}
