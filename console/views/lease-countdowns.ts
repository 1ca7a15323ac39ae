import { durationText } from '../data/format-numbers.js'
import { readLease } from '../member/lease-reader.js'
import type { TimeToLiveResponse } from '../member/messages.js'
import { h } from '../page/elements.js'
import { repeat, type ViewOptions } from '../page/view.js'

const TICK_MS = 1000
/** A client may renew or revoke a lease at any time, so its TTL is read again this often. */
const CHECK_INTERVAL_MS = 10_000

interface Countdown {
  readonly ID: string
  readonly ttlMs: number
  readonly readMs: number
}

const countdownOf = ({ ID, TTL = '0' }: TimeToLiveResponse): Countdown => ({
  ID,
  ttlMs: Number(TTL) * 1000,
  readMs: performance.now(),
})
const remainingMs = ({ ttlMs, readMs }: Countdown): number => readMs + ttlMs - performance.now()
const textOf = (countdown: Countdown): string =>
  durationText(Math.max(0, Math.ceil(remainingMs(countdown) / 1000)))

/**
 * Returns a function that creates the live countdown of a lease. A countdown says "expired" only
 * after the member has said so.
 */
export function leaseCountdowns({
  page,
  signal,
}: ViewOptions): (lease: TimeToLiveResponse) => HTMLElement {
  const countdowns = new Map<HTMLElement, Countdown>()
  /** The countdowns whose latest read failed. */
  const unknown = new WeakSet<HTMLElement>()
  void repeat(TICK_MS, signal, async () => {
    for (const [element, countdown] of countdowns) {
      if (!element.isConnected) countdowns.delete(element)
      else element.textContent = unknown.has(element) ? 'unknown' : textOf(countdown)
    }
  })
  // One request at a time, so that a long list does not occupy the browser's connections.
  void repeat(TICK_MS, signal, async () => {
    for (const [element, countdown] of countdowns) {
      const isOld = performance.now() - countdown.readMs >= CHECK_INTERVAL_MS
      if (!isOld && remainingMs(countdown) > 0) continue
      try {
        const lease = await readLease(page.calls, { ID: countdown.ID }, signal)
        unknown.delete(element)
        if (lease !== undefined) countdowns.set(element, countdownOf(lease))
        else if (countdowns.delete(element)) element.textContent = 'expired'
      } catch {
        unknown.add(element)
      }
    }
  })
  return (lease) => {
    const countdown = countdownOf(lease)
    const element = h('span', {}, textOf(countdown))
    countdowns.set(element, countdown)
    return element
  }
}
