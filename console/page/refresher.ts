/** The one mechanism that keeps what the page shows current. It does not depend on the DOM. */
import { isLost } from '../member/lost-response.js'
import { CallFailure } from '../member/member-client.js'

/** The default pause between two reads. */
export const POLL_MS = 2000
/** A read that takes longer than this, or than its interval, makes its data stale. */
const OVERDUE_MS = 3 * POLL_MS
/** The pause grows with the duration of the last read, so that a view cannot keep a member busy. */
const PAUSE_FACTOR = 10
const PAUSE_MS_MAX = 30_000
const TICK_MS = 250

/** A part of the page that shows data of the member. */
export interface Source {
  /** Ends the reads. */
  readonly signal: AbortSignal
  /** The shortest pause between two reads. Default: `POLL_MS`; infinity = only on request. */
  readonly intervalMs?: number | undefined
  /** Reads and shows the data. `isRequested` is false for a poll. Calls never overlap. */
  read(isRequested: boolean): Promise<unknown>
  /** Shows an error in place of the data. */
  fail(error: unknown): unknown
}

/** Data that is still shown, although it could not be read again. */
export interface Staleness {
  /** When the data was read, in Unix milliseconds. */
  readonly readMs: number
  /** Undefined = the read is still in flight. */
  readonly cause?: unknown
}

interface RefresherOptions {
  /** Whether polls are skipped, because nobody can see or use the view. */
  readonly isPaused: () => boolean
  /** Receives the oldest stale data; undefined = all data is current. */
  readonly onStale: (oldest: Staleness | undefined) => void
  /** Called when a read is overdue, also if it is the first one. */
  readonly onOverdue: () => void
}

interface SourceState {
  isRequested: boolean
  wake: () => void
  /** Undefined = no data is shown. */
  readMs?: number | undefined
  stale?: Staleness | undefined
}

/** Polling would only repeat these errors, and fill the audit log with them. */
const needsUser = (error: unknown): boolean =>
  error instanceof CallFailure && (error.kind === 'denied' || error.kind === 'sign-in')

function request(state: SourceState): void {
  state.isRequested = true
  state.wake()
}

/** Polls each source, and reports the data that is out of date. */
export class Refresher {
  readonly #options: RefresherOptions
  readonly #states = new Set<SourceState>()

  constructor(options: RefresherOptions) {
    this.#options = options
  }

  /** Reads a source now, and until its signal aborts. The result reads it again at once. */
  add(source: Source): () => void {
    const state: SourceState = { isRequested: true, wake: () => undefined }
    if (!source.signal.aborted) this.#states.add(state)
    source.signal.addEventListener('abort', () => {
      this.#states.delete(state)
      this.#setStale(state, undefined)
    })
    void this.#poll(source, state)
    return () => request(state)
  }

  /** Reads all sources at once, or right after a read that is in flight. */
  refresh(): void {
    for (const state of this.#states) request(state)
  }

  async #poll(source: Source, state: SourceState): Promise<void> {
    let dueMs = 0
    while (!source.signal.aborted) {
      if (state.isRequested || (performance.now() >= dueMs && !this.#options.isPaused())) {
        const pauseMs = await this.#read(source, state)
        dueMs = performance.now() + pauseMs
      } else {
        await new Promise<void>((resolve) => {
          state.wake = resolve
          setTimeout(resolve, TICK_MS)
        })
      }
    }
  }

  /** Returns the pause before the next poll. */
  async #read(source: Source, state: SourceState): Promise<number> {
    const { signal, intervalMs = POLL_MS } = source
    const { isRequested, readMs } = state
    const startMs = Date.now()
    state.isRequested = false
    const onOverdue = (): void => {
      if (readMs !== undefined) this.#setStale(state, state.stale ?? { readMs })
      this.#options.onOverdue()
    }
    const timer = setTimeout(onOverdue, Math.min(Math.max(OVERDUE_MS, intervalMs), PAUSE_MS_MAX))
    try {
      await source.read(isRequested)
      const pauseMs = Math.min(PAUSE_FACTOR * (Date.now() - startMs), PAUSE_MS_MAX)
      // A read that has waited for the end of an outage says nothing about its cost.
      const wasStale = state.stale !== undefined
      state.readMs = Date.now()
      this.#setStale(state, undefined)
      return wasStale ? intervalMs : Math.max(intervalMs, pauseMs)
    } catch (cause) {
      if (signal.aborted) return 0
      const isKept = isLost(cause) && readMs !== undefined
      if (!isKept) state.readMs = undefined
      this.#setStale(state, isKept ? { readMs, cause } : undefined)
      if (!isKept) await source.fail(cause)
      if (needsUser(cause)) return Number.POSITIVE_INFINITY
      return isLost(cause) ? POLL_MS : PAUSE_MS_MAX
    } finally {
      clearTimeout(timer)
    }
  }

  #setStale(state: SourceState, stale: Staleness | undefined): void {
    state.stale = stale
    const all = [...this.#states].flatMap((one) => one.stale ?? [])
    this.#options.onStale(all.sort((one, other) => one.readMs - other.readMs)[0])
  }
}

/** Waits for the time between two polls. */
export const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, POLL_MS))
