import type { BoltEntry } from './bolt-file.js'
import { ELEMENT_BYTES, HEADER_BYTES, PAGE_LEAF, viewOf } from './bolt-format.js'
import { type BucketPlan, PAGE_BYTES, writeHeader } from './bucket-plan.js'

/** Writes the leaves of a bucket as planned, copying each row directly to its final position. */
export class LeafWriter {
  readonly #leaves: ReturnType<BucketPlan['leaves']>
  readonly #partBytes: number
  readonly #isTransient: boolean
  #part = new Uint8Array()
  /** The buffer of the previous part. */
  #spare = this.#part.buffer
  #view = viewOf(this.#part)
  /** End offset of the current leaf. */
  #end = 0
  /** Rows still missing from the current leaf. */
  #rowsLeft = 0
  /** Offsets of the next row's element and of its key. */
  #element = 0
  #data = 0
  #hasMismatch = false

  /**
   * Leaves are returned in parts of `partBytes`, or of one leaf if that is larger. With
   * `isTransient`, a part is valid only until the next `add`.
   */
  constructor(plan: BucketPlan, partBytes: number, isTransient: boolean) {
    this.#isTransient = isTransient
    this.#leaves = plan.leaves()
    this.#partBytes = partBytes
  }

  /** Writes the next row. Returns the preceding leaves once they fill a part. */
  add({ key, value }: BoltEntry): Uint8Array | undefined {
    const full = this.#rowsLeft === 0 ? this.#begin() : undefined
    const element = this.#element
    const data = this.#data
    const valueAt = data + key.length
    // More rows than planned: `end` reports it.
    if (valueAt + value.length > this.#end) this.#hasMismatch = true
    if (this.#hasMismatch) return full
    const view = this.#view
    view.setUint32(element + 4, data - element, true)
    view.setUint32(element + 8, key.length, true)
    view.setUint32(element + 12, value.length, true)
    this.#part.set(key, data)
    this.#part.set(value, valueAt)
    this.#element = element + ELEMENT_BYTES
    this.#data = valueAt + value.length
    this.#rowsLeft -= 1
    return full
  }

  /** Returns the last leaves; undefined if the rows did not match the plan. */
  end(): Uint8Array | undefined {
    const isComplete =
      !this.#hasMismatch && this.#rowsLeft === 0 && this.#leaves.next().done === true
    return isComplete ? this.#part.subarray(0, this.#end) : undefined
  }

  #begin(): Uint8Array | undefined {
    const { value: layout } = this.#leaves.next()
    if (layout === undefined) {
      this.#hasMismatch = true
      return undefined
    }
    const { page, count, pages } = layout
    const bytes = pages * PAGE_BYTES
    let full: Uint8Array | undefined
    if (this.#end + bytes > this.#part.length) {
      if (this.#end > 0) full = this.#part.subarray(0, this.#end)
      this.#part = this.#nextPart(Math.max(this.#partBytes, bytes))
      this.#view = viewOf(this.#part)
      this.#end = 0
    }
    const start = this.#end
    this.#end = start + bytes
    const header = { page, flags: PAGE_LEAF, count, pages }
    writeHeader(viewOf(this.#part.subarray(start, this.#end)), header)
    this.#rowsLeft = count
    this.#element = start + HEADER_BYTES
    this.#data = this.#element + count * ELEMENT_BYTES
    return full
  }

  #nextPart(bytes: number): Uint8Array<ArrayBuffer> {
    const spare = this.#spare
    this.#spare = this.#part.buffer
    const canReuse = this.#isTransient && spare.byteLength >= bytes
    return canReuse ? new Uint8Array(spare, 0, bytes).fill(0) : new Uint8Array(bytes)
  }
}
