import { readFileSync } from 'node:fs'
import { uptime } from 'node:os'

/** Smaller corrections of the clock are routine and do not count as steps, ms. */
const TOLERATED_MS = 1000

/** The sum of clock steps as a process of the member saved it. */
export interface ClockMark {
  /** The boot id of the machine; empty if unknown. */
  readonly boot: string
  /** When the machine booted, by the wall clock. */
  readonly bootMs: number
  readonly setMs: number
}

export interface ClockSources {
  readonly wallMs: () => number
  /** A monotonic clock with an arbitrary origin. It may stop while the machine is suspended. */
  readonly steadyMs: () => number
  /** The machine's boot id and its uptime, including time spent suspended. */
  readonly machine?: () => { readonly boot: string; readonly upMs: number }
}

/**
 * A wall clock that tracks by how much it has been stepped. Timestamps from before and after a step
 * cannot be compared without that: after a correction, an hour may occur twice or not at all.
 */
export class StepTrackingClock {
  readonly #sources: Required<ClockSources>
  #offsetMs: number
  #mark: ClockMark

  /** `saved` is the mark of the previous process. The clock may have been stepped since. */
  constructor(sources: ClockSources, saved?: ClockMark) {
    this.#sources = { machine: thisMachine, ...sources }
    this.#offsetMs = sources.wallMs() - sources.steadyMs()
    const now = this.#boot()
    const isSameBoot = saved !== undefined && saved.boot !== '' && saved.boot === now.boot
    const stepMs = isSameBoot ? stepOf(now.bootMs - saved.bootMs) : 0
    this.#mark = { ...now, setMs: stepOf((saved?.setMs ?? 0) + stepMs) }
  }

  /** The state to save for the next process. */
  get mark(): ClockMark {
    return this.#mark
  }

  /** The current time, and the sum of all clock steps (positive means forward). */
  now(): { readonly timeMs: number; readonly setMs: number } {
    const { steadyMs, wallMs } = this.#sources
    const timeMs = wallMs()
    const offsetMs = timeMs - steadyMs()
    const seenMs = stepOf(offsetMs - this.#offsetMs)
    this.#offsetMs = offsetMs
    if (seenMs !== 0) {
      const now = this.#boot()
      // A suspend also changes the offset between the two clocks, but is not a step.
      const stepMs = now.boot === '' ? seenMs : stepOf(now.bootMs - this.#mark.bootMs)
      // A small remainder after a step was undone counts as zero.
      this.#mark = { ...now, setMs: stepOf(this.#mark.setMs + stepMs) }
    }
    return { timeMs, setMs: this.#mark.setMs }
  }

  #boot(): Omit<ClockMark, 'setMs'> {
    const { boot, upMs } = this.#sources.machine()
    return { boot, bootMs: this.#sources.wallMs() - upMs }
  }
}

const stepOf = (ms: number): number => (Math.abs(ms) > TOLERATED_MS ? Math.round(ms) : 0)

function thisMachine(): { readonly boot: string; readonly upMs: number } {
  let boot = ''
  try {
    boot = readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim()
  } catch {
    // Only Linux has a boot id.
  }
  return { boot, upMs: uptime() * 1000 }
}
