import { STATUS } from '../net/grpc/status.js'
import { monotonicMs, setTimeout } from '../platform/timers.js'
import { ClientError } from './client-error.js'

/** When an operation gives up: at a point in time, or when a signal aborts. */
export interface Deadline {
  /** On the clock of `monotonicMs`. */
  readonly untilMs: number
  readonly signal: AbortSignal | undefined
}

export const CANCELLED = { status: STATUS.CANCELLED, message: 'context canceled' } as const
export const DEADLINE_PASSED = {
  status: STATUS.DEADLINE_EXCEEDED,
  message: 'context deadline exceeded',
} as const

export const CLOSED = {
  status: STATUS.CANCELLED,
  message: 'grpc: the client connection is closing',
  isUnsent: true,
} as const

/** The deadline of a call that starts now. */
export const deadlineOf = (
  options: Readonly<{ timeoutMs?: number | undefined; signal?: AbortSignal | undefined }>,
): Deadline => ({
  untilMs: monotonicMs() + (options.timeoutMs ?? Number.POSITIVE_INFINITY),
  signal: options.signal,
})

/**
 * The callbacks of each signal. They share one listener, because Node.js warns about more than ten,
 * and adding a listener scans all existing ones.
 */
const callbacks = new WeakMap<AbortSignal, Set<() => void>>()

function callbacksOf(signal: AbortSignal): Set<() => void> {
  const known = callbacks.get(signal)
  if (known !== undefined) return known
  const created = new Set<() => void>()
  callbacks.set(signal, created)
  signal.addEventListener('abort', () => {
    // One callback may remove another.
    for (const callback of [...created]) if (created.has(callback)) callback()
  })
  return created
}

/**
 * A signal that aborts when any of `signals` does, and then detaches from the others. `release`
 * detaches without aborting. AbortSignal.any leaks in Node.js 20: its sources retain the result.
 */
export function joinSignals(signals: readonly (AbortSignal | undefined)[]): {
  readonly signal: AbortSignal
  readonly release: () => void
} {
  const given = signals.filter((signal) => signal !== undefined)
  const [only] = given
  if (given.length === 1 && only !== undefined) return { signal: only, release: () => undefined }
  const first = new AbortController()
  const release = (): void => {
    for (const signal of given) callbacksOf(signal).delete(abort)
  }
  const abort = (): void => {
    release()
    first.abort()
  }
  for (const signal of given) callbacksOf(signal).add(abort)
  if (given.some(({ aborted }) => aborted)) abort()
  return { signal: first.signal, release }
}

/** Like `joinSignals`, for cases where one of the signals always aborts when the work is done. */
export const anySignal = (...signals: readonly (AbortSignal | undefined)[]): AbortSignal =>
  joinSignals(signals).signal

/** Calls `onEnd` once, at the deadline or on abort. Returns a function that cancels this. */
export function onDeadline(
  { untilMs, signal }: Deadline,
  onEnd: (why: typeof CANCELLED | typeof DEADLINE_PASSED) => void,
): () => void {
  const onAbort = (): void => {
    release()
    onEnd(CANCELLED)
  }
  const onTimeout = (): void => {
    release()
    onEnd(DEADLINE_PASSED)
  }
  const timer =
    untilMs === Number.POSITIVE_INFINITY
      ? undefined
      : setTimeout(onTimeout, untilMs - monotonicMs())
  const release = (): void => {
    clearTimeout(timer)
    if (signal !== undefined) callbacks.get(signal)?.delete(onAbort)
  }
  if (signal?.aborted === true) onAbort()
  else if (signal !== undefined) callbacksOf(signal).add(onAbort)
  return release
}

/** Waits for shared work until this caller's deadline. The work itself is not cancelled. */
export function withDeadline<Value>(
  deadline: Deadline,
  work: Promise<Value> | undefined,
): Promise<Value | undefined> {
  if (work === undefined) return Promise.resolve(undefined)
  return new Promise((resolve, reject) => {
    const release = onDeadline(deadline, (why) => reject(new ClientError(why)))
    work.then(resolve, reject).finally(release)
  })
}
