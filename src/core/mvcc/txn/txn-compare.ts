import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { exhaustive } from '../../../base/invariant.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import type { Compare } from '../../../wire/rpc.js'
import { compareBytes } from '../compare-bytes.js'
import { NO_SLOT } from '../key-index/key-index.js'
import { endBound, type ReadAllowance } from '../range/range-query.js'
import type { StoreState } from '../store-state.js'

const ABSENT = KeyValue.create()

/**
 * Evaluates the comparisons of a transaction at the revision of its creation. Each must hold for
 * its key, or for every key of its range. A missing key compares as zero, except that any
 * comparison of its value fails. At most one row is in memory at a time, and none is read for a
 * field that the key index has.
 */
export class Comparisons {
  readonly #state: StoreState
  readonly #compares: readonly Compare[]
  readonly #revision: number
  #evaluatedCount = 0
  /** The key at which an interrupted comparison continues. */
  #nextKey: string | undefined
  /** Whether the current comparison has found a live key. */
  #hasKey = false
  #hasFailed = false

  constructor(state: StoreState, compares: readonly Compare[]) {
    this.#state = state
    this.#compares = compares
    this.#revision = state.currentRevision
  }

  /** Number of comparisons that have been decided. Those after a false one are not evaluated. */
  get evaluatedCount(): number {
    return this.#evaluatedCount
  }

  /**
   * Whether all comparisons hold. Returns undefined once `allowance` is used up: hold the revision
   * and call again with a new allowance. A slow disk uses up any finite allowance.
   */
  evaluate(allowance: ReadAllowance): boolean | undefined {
    while (!this.#hasFailed && this.#evaluatedCount < this.#compares.length) {
      const holds = this.#evaluateOne(this.#compares[this.#evaluatedCount] as Compare, allowance)
      if (holds === undefined) return undefined
      this.#evaluatedCount++
      this.#hasKey = false
      this.#hasFailed = !holds
    }
    return !this.#hasFailed
  }

  #evaluateOne(compare: Compare, allowance: ReadAllowance): boolean | undefined {
    if (allowance.keys <= 0 || allowance.bytes <= 0) return undefined
    const { index } = this.#state
    const start = this.#nextKey ?? latin1FromBytes(compare.key)
    this.#nextKey = undefined
    let holds = true
    if (compare.rangeEnd.length === 0) {
      const slot = index.slotOf(start)
      holds = slot === NO_SLOT || this.#holdsForSlot(compare, slot, allowance)
    } else {
      const end = endBound(latin1FromBytes(compare.rangeEnd))
      this.#walk(start, end, allowance.keys + 1, (slot) => {
        if (allowance.keys <= 0 || allowance.bytes <= 0) {
          this.#nextKey = index.keyOf(slot)
          return false
        }
        holds = this.#holdsForSlot(compare, slot, allowance)
        return holds
      })
    }
    if (this.#nextKey !== undefined) return undefined
    return this.#hasKey ? holds : holdsFor(compare, undefined)
  }

  /** Like `KeyIndex.walk`, if `visit` stops within `keysMax` keys. May skip deleted keys. */
  #walk(
    start: string,
    end: string | undefined,
    keysMax: number,
    visit: (slot: number) => boolean,
  ): void {
    const { index, indexRevision } = this.#state
    if (this.#revision !== indexRevision) {
      index.walk(start, end, visit)
      return
    }
    index.liveSlots(start, end, keysMax).every((slot) => visit(slot))
  }

  /** True for a key that is not live at the revision. */
  #holdsForSlot(compare: Compare, slot: number, allowance: ReadAllowance): boolean {
    allowance.keys--
    const link = this.#state.index.visibleAt(slot, this.#revision)
    if (link === 0) return true
    this.#hasKey = true
    const order = this.#indexedOrder(compare, slot, link)
    if (order !== undefined) return accepts(compare, order)
    const row = this.#state.storedValue(link)
    allowance.bytes -= row.length
    const isLimited = Number.isFinite(allowance.bytes)
    if (isLimited && this.#state.rows.isReadBudgetSpent === true) allowance.bytes = 0
    return holdsFor(compare, KeyValue.decode(row))
  }

  /** Like `orderOf`; undefined if the index lacks the field. */
  #indexedOrder(compare: Compare, slot: number, link: number): number | undefined {
    const { index } = this.#state
    const { target } = compare
    if (target === 'MOD') return index.chains.main(link) - (compare.modRevision ?? 0)
    if (index.liveLink(slot) !== link) return undefined
    if (target === 'VERSION') return index.version(slot) - (compare.version ?? 0)
    if (target === 'CREATE') return index.createRevision(slot) - (compare.createRevision ?? 0)
    return undefined
  }
}

/** Whether a comparison holds for one key; `keyValue` is undefined if the key is missing. */
export function holdsFor(compare: Compare, keyValue: KeyValue | undefined): boolean {
  if (keyValue === undefined && compare.target === 'VALUE') return false
  return accepts(compare, orderOf(compare, keyValue ?? ABSENT))
}

function accepts({ result }: Compare, order: number): boolean {
  switch (result) {
    case 'EQUAL':
      return order === 0
    case 'NOT_EQUAL':
      return order !== 0
    case 'GREATER':
      return order > 0
    case 'LESS':
      return order < 0
    case 'UNKNOWN':
      return true
    default:
      return exhaustive(result)
  }
}

/**
 * Compares the stored field with the client's operand, which defaults to zero. Returns its sign.
 */
function orderOf(compare: Compare, keyValue: KeyValue): number {
  switch (compare.target) {
    case 'VERSION':
      return keyValue.version - (compare.version ?? 0)
    case 'CREATE':
      return keyValue.createRevision - (compare.createRevision ?? 0)
    case 'MOD':
      return keyValue.modRevision - (compare.modRevision ?? 0)
    case 'VALUE':
      return compareBytes(keyValue.value, compare.value ?? new Uint8Array(0))
    case 'LEASE': {
      const wanted: bigint = compare.lease ?? 0n
      return keyValue.lease === wanted ? 0 : keyValue.lease > wanted ? 1 : -1
    }
    case 'UNKNOWN':
      return 0
    default:
      return exhaustive(compare.target)
  }
}
