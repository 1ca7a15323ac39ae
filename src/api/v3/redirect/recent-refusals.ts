/** A refused request can take this long to come back, if its client is paused or busy, ms. */
export const RETRY_WINDOW_MS = 5000
/** Refusals that are remembered, about 100 bytes each. At this limit, no more calls are refused. */
export const REFUSALS_MAX = 65_536

interface Refusal {
  readonly tick: number
  readonly refusedMs: number
  readonly deadlineMs: number
}

/** A call that the member would like to refuse. */
interface RefusalCandidate {
  /** Equal for a request and its retry. A collision only prevents a refusal. */
  readonly fingerprint: number
  readonly deadlineMs: number
  /** Whether the client retries this call many times, so that a second refusal is harmless. */
  readonly isRetriedOften: boolean
}

/**
 * Recognizes a refused request that comes back, because its client has no other endpoint. A second
 * refusal would fail the call. gRPC does not mark a retry, so every equal request counts as one.
 */
export class RecentRefusals {
  readonly #windowTicks: number
  /** By fingerprint, oldest first. */
  readonly #refusals = new Map<number, Refusal>()
  #ticks = 0

  constructor(tickMs: number) {
    this.#windowTicks = RETRY_WINDOW_MS / tickMs
  }

  /** Records a refusal, or returns false if the call may be the retry of an earlier one. */
  tryRefuse(candidate: RefusalCandidate, nowMs: number): boolean {
    const { fingerprint, deadlineMs, isRetriedOften } = candidate
    const last = this.#refusals.get(fingerprint)
    if (last !== undefined) {
      // A retry keeps its deadline, whereas the deadlines of new calls advance with the clock.
      const isNew =
        Number.isFinite(deadlineMs) && deadlineMs - last.deadlineMs > (nowMs - last.refusedMs) / 2
      if (!isRetriedOften || !isNew) return false
      this.#refusals.delete(fingerprint)
    }
    if (this.#refusals.size >= REFUSALS_MAX) return false
    this.#refusals.set(fingerprint, { tick: this.#ticks, refusedMs: nowMs, deadlineMs })
    return true
  }

  /** Refusals expire by ticks, so that they outlast a pause of this process. */
  tick(): void {
    this.#ticks++
    for (const [fingerprint, { tick }] of this.#refusals) {
      if (this.#ticks - tick <= this.#windowTicks) return
      this.#refusals.delete(fingerprint)
    }
  }
}
