import { invariant } from '../../base/invariant.js'

/** Resolution of deadlines. */
const TICK_MS = 20
/**
 * Ticks per revolution, a power of two. Later deadlines stay in their slot for several revolutions.
 */
const SLOT_COUNT = 512

/** An object with a deadline. Only the wheel may access the `wheel` fields. */
export interface DeadlineEntry {
  /** The tick at which the entry is due; -1 while it is not in a wheel. */
  wheelTick: number
  wheelNext: DeadlineEntry | undefined
  wheelPrevious: DeadlineEntry | undefined
  /** The deadline has passed, and the entry has been removed from the wheel. */
  onDeadline(): void
}

/**
 * A timer wheel: many deadlines share one timer, which runs only while there are entries. Adding
 * and removing are O(1). A deadline never fires early, and at most two ticks late.
 */
export class DeadlineWheel {
  readonly #nowMs: () => number
  #slots: (DeadlineEntry | undefined)[] | undefined
  #count = 0
  #tick = 0
  #timer: NodeJS.Timeout | undefined

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Pending deadlines. */
  get count(): number {
    return this.#count
  }

  /** Calls `entry.onDeadline` once `deadlineMs` (on the clock of the wheel) has passed. */
  add(entry: DeadlineEntry, deadlineMs: number): void {
    invariant(entry.wheelTick < 0, 'an entry is in the wheel at most once')
    if (this.#count === 0) {
      this.#tick = Math.floor(this.#nowMs() / TICK_MS)
      this.#timer ??= setInterval(() => this.#advance(), TICK_MS)
    }
    this.#slots ??= new Array<DeadlineEntry | undefined>(SLOT_COUNT).fill(undefined)
    // Larger numbers are too imprecise to compute a slot. No client waits that long.
    const due = Math.min(Math.ceil(deadlineMs / TICK_MS), Number.MAX_SAFE_INTEGER)
    entry.wheelTick = Math.max(due, this.#tick + 1)
    const slot = entry.wheelTick % SLOT_COUNT
    const first = this.#slots[slot]
    entry.wheelNext = first
    entry.wheelPrevious = undefined
    if (first !== undefined) first.wheelPrevious = entry
    this.#slots[slot] = entry
    this.#count++
  }

  /** Does nothing if the entry is not in a wheel. */
  remove(entry: DeadlineEntry): void {
    if (entry.wheelTick < 0) return
    invariant(this.#slots !== undefined, 'a wheel with an entry has slots')
    if (entry.wheelPrevious !== undefined) entry.wheelPrevious.wheelNext = entry.wheelNext
    else this.#slots[entry.wheelTick % SLOT_COUNT] = entry.wheelNext
    if (entry.wheelNext !== undefined) entry.wheelNext.wheelPrevious = entry.wheelPrevious
    entry.wheelNext = undefined
    entry.wheelPrevious = undefined
    entry.wheelTick = -1
    this.#count--
  }

  /** Stops the timer and drops all deadlines. */
  stop(): void {
    if (this.#timer !== undefined) clearInterval(this.#timer)
    this.#timer = undefined
    this.#slots = undefined
    this.#count = 0
  }

  #advance(): void {
    const now = Math.floor(this.#nowMs() / TICK_MS)
    // After a long pause, visit each slot once rather than once per missed tick.
    const from = Math.max(this.#tick + 1, now - SLOT_COUNT + 1)
    this.#tick = now
    for (let tick = from; tick <= now; tick++) this.#fireDue(tick % SLOT_COUNT, now)
    if (this.#count > 0 || this.#timer === undefined) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #fireDue(slot: number, now: number): void {
    let entry = this.#slots?.[slot]
    while (entry !== undefined) {
      const next: DeadlineEntry | undefined = entry.wheelNext
      if (entry.wheelTick <= now) {
        this.remove(entry)
        entry.onDeadline()
      }
      // `onDeadline` may have removed the next entry as well.
      entry = next !== undefined && next.wheelTick >= 0 ? next : undefined
      if (entry === undefined && next !== undefined) entry = this.#firstDue(slot, now)
    }
  }

  #firstDue(slot: number, now: number): DeadlineEntry | undefined {
    let entry = this.#slots?.[slot]
    while (entry !== undefined && entry.wheelTick > now) entry = entry.wheelNext
    return entry
  }
}
