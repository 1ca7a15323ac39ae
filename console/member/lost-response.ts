/** Repeats requests whose response was lost. */
import { failureText } from '../../src/base/failure-text.js'
import { CallFailure, type MemberClient } from './member-client.js'

/** Calls methods of the gateway. */
export type Calls = Pick<MemberClient, 'call'>

const FIRST_DELAY_MS = 100
const DELAY_MAX_MS = 2000
/** How long a dialog or an editor waits for the outcome of a write. */
export const FOREGROUND_TIMEOUT_MS = 10_000

/** Whether a request got no definite response, so that a write may or may not have been applied. */
export const isLost = (error: unknown): boolean =>
  error instanceof CallFailure && (error.kind === 'unreachable' || error.kind === 'late')

/** A write may or may not have been applied. */
export class UnknownOutcome extends Error {
  override readonly name = 'UnknownOutcome'

  constructor(cause: unknown, advice = 'Try again to find out.') {
    super(`The outcome is unknown. ${advice} Cause: ${failureText(cause)}`, { cause })
  }
}

/** No trace of a write was found, and another attempt could apply it a second time. */
export const untraceableOutcome = (): UnknownOutcome =>
  new UnknownOutcome(
    'A response was lost, and another client may have changed or deleted the key since then.',
    'Trying again may repeat the write.',
  )

interface RepeatOptions {
  /** Ends the repetitions, but not a request in flight. */
  readonly signal?: AbortSignal | undefined
  /** No repetition starts later than this after the first attempt. Default: no limit. */
  readonly timeoutMs?: number
  /** Called before each delay. */
  readonly onWait?: (failure: unknown) => void
}

/**
 * Sends a request again until it gets a response. Use it only for reads and for conditional writes.
 * Merely reading after a lost write would prove nothing, because the write may still be in flight;
 * a repetition is either applied instead of it, or fails its condition after it. "The key does not
 * exist" is no such condition, because a deletion makes it true again.
 */
export class RepeatingCalls implements Calls {
  readonly #calls: Calls
  readonly #options: RepeatOptions
  #lostCount = 0

  constructor(calls: Calls, options: RepeatOptions = { timeoutMs: FOREGROUND_TIMEOUT_MS }) {
    this.#calls = calls
    this.#options = options
  }

  /** The number of responses lost so far. */
  get lostCount(): number {
    return this.#lostCount
  }

  readonly call: Calls['call'] = (path, body, signal) =>
    this.repeat(() => this.#calls.call(path, body, signal))

  /**
   * Rejects with the last failure once the signal has aborted or the timeout has passed. `once`
   * sends a request without repeating it.
   */
  async repeat<Result>(attempt: (once: Calls) => Promise<Result>): Promise<Result> {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY, onWait } = this.#options
    const deadlineMs = performance.now() + timeoutMs
    for (let delayMs = FIRST_DELAY_MS; ; delayMs = Math.min(2 * delayMs, DELAY_MAX_MS)) {
      try {
        return await attempt(this.#calls)
      } catch (error) {
        if (!isLost(error)) throw error
        this.#lostCount++
        onWait?.(error)
        await new Promise((resolve) => setTimeout(resolve, delayMs))
        if (signal?.aborted === true || performance.now() > deadlineMs) throw error
      }
    }
  }
}
