/** Keeps bulk writes within a rate limit. */
import { failureText } from '../base/failure-text.js'

const FIRST_DELAY_MS = 50
const DELAY_MAX_MS = 1000
/** A member that is short of memory stays overloaded until an operator acts. */
const OVERLOAD_WAIT_MS_MAX = 10_000

/** A limit of 0 is a quota like any other: waiting does not help. */
const TENANT_RATE = /has reached its limit of ([1-9]\d*) writes per second/
const OVERLOAD = /etcdserver: too many requests/

/** Whether a member rejected a write because it is overloaded. Such a write was not applied. */
export const isOverload = (error: unknown): boolean => OVERLOAD.test(failureText(error))

/** Whether a rejected request had more writes than its tenant may make in a second. */
export const exceedsRate = (error: unknown, writeCount: number): boolean =>
  writeCount > Number(TENANT_RATE.exec(failureText(error))?.[1] ?? Number.POSITIVE_INFINITY)

interface ThrottleOptions {
  /** The writes in the request; 1 if the caller cannot split it. */
  readonly writeCount: number
  readonly sleep: (delayMs: number) => Promise<void>
  readonly signal?: AbortSignal | undefined
}

/**
 * Sends a write again, with backoff, while it is throttled; a throttled write was not applied. It
 * rejects with the member's error once the signal has aborted, if an overload lasts, and if the
 * request `exceedsRate`, so that the caller splits it.
 */
export async function retryThrottled<Result>(
  send: () => Promise<Result>,
  { writeCount, sleep, signal }: ThrottleOptions,
): Promise<Result> {
  let overloadMs = 0
  for (let delayMs = FIRST_DELAY_MS; ; delayMs = Math.min(2 * delayMs, DELAY_MAX_MS)) {
    try {
      return await send()
    } catch (error) {
      const isLimited = TENANT_RATE.test(failureText(error))
      if (!isLimited) overloadMs += delayMs
      const isThrottled = isLimited || (isOverload(error) && overloadMs <= OVERLOAD_WAIT_MS_MAX)
      if (!isThrottled || exceedsRate(error, writeCount)) throw error
      await sleep(delayMs)
      if (signal?.aborted === true) throw error
    }
  }
}
