import { threshold } from '../../../base/fault-injection/buggify.js'
import { invariant } from '../../../base/invariant.js'
import { type LiveKeys, NO_SLOT } from '../key-index/key-index.js'
import { sortedSlots } from '../key-index/sorted-slots.js'
import type { StoreState } from '../store-state.js'

/** Keys of the index that one step visits. */
const STEP_KEYS_MAX = 20_000
/** Walking the index is slower than sorting if it has more keys than this for each leased one. */
const WALKED_PER_KEY_MAX = 8

/** The keys of a lease, and inclusive bounds on them. */
export interface LeaseKeys {
  readonly keys: ReadonlySet<string>
  readonly first: string
  readonly last: string
}

/**
 * The result of a walk of the key index. It is valid only for the keys `of` one lease, and at one
 * revision.
 */
interface Walk extends LiveKeys {
  readonly of: LeaseKeys['keys']
  readonly revision: number
  readonly keys: string[]
  foundCount: number
  next: string
}

/**
 * Orders the keys of a lease for its revoke. Sorting many keys would block the event loop, so they
 * are picked from the index in steps, before the revoke is applied.
 */
export class LeasedKeys {
  readonly #state: StoreState
  #walk: Walk | undefined

  constructor(state: StoreState) {
    this.#state = state
  }

  /**
   * Takes one step of the walk. Returns false if more steps remain: call it again in a later
   * event-loop iteration.
   */
  prepare(lease: LeaseKeys): boolean {
    const { currentRevision: revision, index } = this.#state
    const stepKeysMax = threshold('lease/step-keys', STEP_KEYS_MAX)
    const { size } = lease.keys
    if (size <= stepKeysMax) return true
    const end = `${lease.last}\0`
    if (index.countLive(lease.first, end) > size * WALKED_PER_KEY_MAX) return true
    if (this.#walk?.of !== lease.keys || this.#walk.revision !== revision) {
      // Allocate the final size, because arrays that grow would take three times the memory.
      const [keys, slots] = [new Array<string>(size), new Uint32Array(size)]
      this.#walk = { of: lease.keys, revision, keys, slots, foundCount: 0, next: lease.first }
    }
    const walk = this.#walk
    let visitedCount = 0
    let isDone = true
    index.walk(walk.next, end, (key, slot) => {
      walk.next = key
      isDone = visitedCount++ < stepKeysMax
      if (isDone && lease.keys.has(key)) {
        walk.keys[walk.foundCount] = key
        walk.slots[walk.foundCount++] = slot
      }
      return isDone
    })
    if (isDone) walk.next = end
    return isDone
  }

  /** The keys in order: those that `prepare` has found, or else sorted now. */
  take(lease: LeaseKeys): LiveKeys {
    const { currentRevision, index } = this.#state
    const walk = this.#walk
    this.#walk = undefined
    const isCurrent = walk?.of === lease.keys && walk.revision === currentRevision
    if (isCurrent && walk.foundCount === lease.keys.size) return walk
    const unsorted = [...lease.keys]
    const keys = new Array<string>(unsorted.length)
    const slots = sortedSlots(unsorted).map((from, at) => {
      keys[at] = unsorted[from] as string
      const slot = index.slotOf(keys[at])
      invariant(slot !== NO_SLOT, 'every attached key exists until its lease is revoked')
      return slot
    })
    return { keys, slots }
  }
}
