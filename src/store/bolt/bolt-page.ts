import {
  ELEMENT_BYTES,
  ELEMENT_IS_BUCKET,
  HEADER_BYTES,
  PAGE_BRANCH,
  PAGE_FREELIST,
  PAGE_LEAF,
  PAGE_META,
  viewOf,
} from './bolt-format.js'

/** The file is corrupt or not a bbolt database. The message names the page and its type. */
export class BoltFileError extends Error {
  override readonly name = 'BoltFileError'
}

/** Reads a 64-bit page id or page count. No file can have more than 2^53 pages. */
export function readPageId(view: DataView, offset: number): number {
  const id = view.getUint32(offset + 4, true) * 2 ** 32 + view.getUint32(offset, true)
  if (!Number.isSafeInteger(id)) throw new BoltFileError('page id out of range')
  return id
}

/** The page type as bbolt names it. The flags take precedence in this order. */
function kindOfPage(flags: number): string {
  if ((flags & PAGE_BRANCH) !== 0) return 'branch'
  if ((flags & PAGE_LEAF) !== 0) return 'leaf'
  if ((flags & PAGE_META) !== 0) return 'meta'
  if ((flags & PAGE_FREELIST) !== 0) return 'freelist'
  return `unknown<${flags.toString(16).padStart(2, '0')}>`
}

/**
 * One page with its overflow pages. Elements are decoded on access, and one that extends beyond the
 * page throws a BoltFileError.
 */
export class BoltPage {
  readonly id: number
  readonly kind: string
  readonly isLeaf: boolean
  readonly count: number
  /** Number of overflow pages. */
  readonly overflow: number
  readonly #bytes: Uint8Array
  readonly #view: DataView
  /** The getters of `#bytes` for these two are slow. */
  readonly #buffer: ArrayBufferLike
  readonly #byteOffset: number

  /** `id` is the page that was read; for an inline bucket, the page that contains it. */
  constructor(bytes: Uint8Array, id: number) {
    if (bytes.length < HEADER_BYTES) throw new BoltFileError(`page ${id}: truncated`)
    this.#bytes = bytes
    this.#view = viewOf(bytes)
    this.#buffer = bytes.buffer
    this.#byteOffset = bytes.byteOffset
    this.id = id
    this.kind = kindOfPage(this.#view.getUint16(8, true))
    this.isLeaf = this.kind === 'leaf'
    this.count = this.#view.getUint16(10, true)
    this.overflow = this.#view.getUint32(12, true)
    if (this.isNode && HEADER_BYTES + this.count * ELEMENT_BYTES > bytes.length) {
      throw this.corruption(`${this.count} elements do not fit in the page`)
    }
  }

  /** The same page in memory of its own. */
  copy(): BoltPage {
    return new BoltPage(new Uint8Array(this.#bytes), this.id)
  }

  /** Whether this is a branch or leaf page. */
  get isNode(): boolean {
    return this.isLeaf || this.kind === 'branch'
  }

  corruption(reason: string): BoltFileError {
    return new BoltFileError(`page ${this.id} (${this.kind}): ${reason}`)
  }

  key(at: number): Uint8Array {
    const element = HEADER_BYTES + at * ELEMENT_BYTES
    const field = this.isLeaf ? element + 4 : element
    const start = element + this.#view.getUint32(field, true)
    return this.#slice(at, start, this.#view.getUint32(field + 4, true))
  }

  /** Leaf pages only. */
  value(at: number): Uint8Array {
    return this.#slice(at, this.#valueStart(at), this.valueBytes(at))
  }

  /** Leaf pages only: the length of a value. Throws as `value` does. */
  valueBytes(at: number): number {
    const length = this.#view.getUint32(HEADER_BYTES + at * ELEMENT_BYTES + 12, true)
    this.#assertInside(at, this.#valueStart(at) + length)
    return length
  }

  #valueStart(at: number): number {
    const element = HEADER_BYTES + at * ELEMENT_BYTES
    const keyStart = element + this.#view.getUint32(element + 4, true)
    return keyStart + this.#view.getUint32(element + 8, true)
  }

  /** Leaf pages only: whether the value is a bucket. */
  isBucket(at: number): boolean {
    const flags = this.#view.getUint32(HEADER_BYTES + at * ELEMENT_BYTES, true)
    return (flags & ELEMENT_IS_BUCKET) !== 0
  }

  /** Branch pages only: the id of a child page. */
  child(at: number): number {
    return readPageId(this.#view, HEADER_BYTES + at * ELEMENT_BYTES + 8)
  }

  /** Freelist pages only: the free page ids. A count above 65,534 is stored before the ids. */
  freeIds(): number[] {
    const countOverflow = 0xffff
    const isLong = this.count === countOverflow
    if (isLong && this.#bytes.length < HEADER_BYTES + 8) throw this.corruption('truncated')
    const count = isLong ? readPageId(this.#view, HEADER_BYTES) : this.count
    const first = HEADER_BYTES + (isLong ? 8 : 0)
    if (first + count * 8 > this.#bytes.length) {
      throw this.corruption(`${count} ids do not fit in the page`)
    }
    return Array.from({ length: count }, (_, at) => readPageId(this.#view, first + at * 8))
  }

  #assertInside(at: number, end: number): void {
    if (end > this.#bytes.length) throw this.corruption(`element ${at} extends beyond the page`)
  }

  #slice(at: number, start: number, length: number): Uint8Array {
    this.#assertInside(at, start + length)
    return new Uint8Array(this.#buffer, this.#byteOffset + start, length)
  }
}
