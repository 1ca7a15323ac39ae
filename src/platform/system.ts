import { randomInt } from 'node:crypto'
import type { Clock, Entropy, Scheduler } from '../ports/clock.js'
import { setTimeout } from './timers.js'

/** Cached, because each access to the global `process` calls a getter. */
const { uptime } = process
/** Offset between the origins of `performance.now` and `process.uptime`, ms. */
const uptimeStartMs = performance.now() - uptime() * 1000

export const systemClock: Clock = {
  /** Same clock as `performance.now`, without its three JavaScript calls inside Node.js. */
  monotonicMs: () => uptimeStartMs + uptime() * 1000,
  wallMs: () => Date.now(),
}

/** Chaining on this runs work after the current callback, and avoids 20 calls inside Node.js. */
const returned = Promise.resolve()

/** `soon` runs in libuv's check phase, after the currently readable sockets have been read. */
export const eventLoopScheduler: Scheduler = {
  soon: (work) => {
    setImmediate(work)
  },
  next: (work) => {
    void returned.then(work)
  },
  later: (delayMs, work) => {
    const timer = setTimeout(work, delayMs)
    return () => clearTimeout(timer)
  },
}

export const systemEntropy: Entropy = { below: (bound) => randomInt(bound) }
