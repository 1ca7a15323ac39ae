/** Less than this share of a processor is what an idle member takes, with room. */
const REST_SHARE = 0.15
/**
 * More entries a second are work too. A follower applies thousands with less than that share, and
 * takes tens of megabytes for them.
 */
const REST_ENTRIES_MAX = 100
/**
 * So many looks in a row have to see a rest: a client that only draws breath comes back, and V8
 * lets go of room for new objects only when few were made within five seconds.
 */
const REST_LOOKS = 8

/** So many looks see a pause, which is no rest yet. */
const PAUSE_LOOKS = 2

/** What a member did since the last look, `sinceMs` ago. */
export interface Activity {
  /** Processor time. */
  readonly usedMs: number
  /** Entries that were applied. */
  readonly entryCount: number
  readonly sinceMs: number
}

/**
 * Says when a member has got to rest after work: once for each time it worked, its start included.
 * What it kept to be quick can then go.
 */
export class RestAfterWork {
  #hasWorked = true
  #restLooks = 0
  /** Whether the last look saw work. Written here alone. */
  isWorking = false

  /** Whether a pause or a rest has just begun. */
  look({ usedMs, entryCount, sinceMs }: Activity): 'pause' | 'rest' | undefined {
    this.isWorking =
      usedMs > sinceMs * REST_SHARE || entryCount > (sinceMs / 1000) * REST_ENTRIES_MAX
    if (this.isWorking) {
      this.#hasWorked = true
      this.#restLooks = 0
      return undefined
    }
    if (!this.#hasWorked) return undefined
    this.#restLooks++
    if (this.#restLooks === PAUSE_LOOKS) return 'pause'
    if (this.#restLooks < REST_LOOKS) return undefined
    this.#hasWorked = false
    this.#restLooks = 0
    return 'rest'
  }
}
