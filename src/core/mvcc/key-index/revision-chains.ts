import { invariant } from '../../../base/invariant.js'

/** Tombstone flag, stored in the word of the sub revision. */
const TOMBSTONE = 0x8000_0000
/** The sub revision shares a word with the flag, so a transaction can make 2^31 changes. */
const SUB_MAX = TOMBSTONE - 1

/**
 * 32-bit words per link: the main revision (two words), the sub revision with the tombstone flag,
 * the row size, the previous link, the jump link and the depth.
 */
const WORDS = 7
const HIGH = 1
const SUB = 2
const ROW_BYTES = 3
const PREVIOUS = 4
const JUMP = 5
const DEPTH = 6
const HIGH_UNIT = 0x1_0000_0000

/** Links are stored in fixed-size chunks, so that growing never copies. */
const CHUNK_BITS = 15
const CHUNK_LINKS = 1 << CHUNK_BITS
const CHUNK_MASK = CHUNK_LINKS - 1

export interface TruncateOptions {
  readonly main: number
  readonly keepsTombstone: boolean
  /**
   * Removes only this many of the oldest links; at least 1. What remains is a history without gaps,
   * so a restart or a snapshot before the next call finds the same keys. Default: no limit.
   */
  readonly linksMax?: number
}

/**
 * The revisions of all keys: one linked list per key, from newest to oldest. A link is an integer,
 * and its fields are stored in typed arrays outside the JavaScript heap: 28 bytes per revision and
 * no work for the garbage collector.
 *
 * Each link also points to one much older link (skew-binary jump pointers), so finding a past
 * revision in a chain of n takes O(log n) steps, while adding one stays O(1).
 */
export class RevisionChains {
  /** Link 0 is the null link. All its fields are zero. */
  readonly #chunks: Uint32Array[] = [new Uint32Array(CHUNK_LINKS * WORDS)]
  /** Head of the free list, chained through `previous`; 0 = empty. */
  #free = 0
  #used = 0
  #count = 0

  /** Number of links in use. */
  get count(): number {
    return this.#count
  }

  main(link: number): number {
    const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
    const at = (link & CHUNK_MASK) * WORDS
    return (chunk[at + HIGH] as number) * HIGH_UNIT + (chunk[at] as number)
  }

  sub(link: number): number {
    return this.#word(link, SUB) & SUB_MAX
  }

  /** Main and sub revisions of many links, without a call for each. */
  revisionsOf(links: readonly number[]): { readonly mains: number[]; readonly subs: number[] } {
    const mains = new Array<number>(links.length)
    const subs = new Array<number>(links.length)
    for (let offset = 0; offset < links.length; offset++) {
      const link = links[offset] as number
      const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
      const at = (link & CHUNK_MASK) * WORDS
      mains[offset] = (chunk[at + HIGH] as number) * HIGH_UNIT + (chunk[at] as number)
      subs[offset] = (chunk[at + SUB] as number) & SUB_MAX
    }
    return { mains, subs }
  }

  isTombstone(link: number): boolean {
    return this.#word(link, SUB) >= TOMBSTONE
  }

  /** Size of the row's value, so that compaction can update the usage without reading the row. */
  rowBytes(link: number): number {
    return this.#word(link, ROW_BYTES)
  }

  setRowBytes(link: number, bytes: number): void {
    const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
    chunk[(link & CHUNK_MASK) * WORDS + ROW_BYTES] = bytes
  }

  /** The next older link of the same key; 0 = none. */
  previous(link: number): number {
    return this.#word(link, PREVIOUS)
  }

  /** Prepends a revision to the chain that starts at `head` (0 = a new chain). */
  push(head: number, main: number, sub: number, isTombstone: boolean): number {
    invariant(sub <= SUB_MAX, 'a transaction makes fewer than 2^31 changes')
    const link = this.#allocate()
    const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
    const at = (link & CHUNK_MASK) * WORDS
    chunk[at] = main
    chunk[at + HIGH] = main / HIGH_UNIT
    chunk[at + SUB] = isTombstone ? sub + TOMBSTONE : sub
    if (head !== 0) this.#join(link, head)
    else {
      // Most keys have only one revision, which needs no lookups.
      chunk[at + PREVIOUS] = 0
      chunk[at + JUMP] = 0
      chunk[at + DEPTH] = 1
    }
    return link
  }

  /** The newest link of the chain whose main revision is at most `main`; 0 = none. */
  find(head: number, main: number): number {
    let link = head
    while (link !== 0 && this.main(link) > main) {
      const jump = this.#word(link, JUMP)
      link = jump !== 0 && this.main(jump) > main ? jump : this.#word(link, PREVIOUS)
    }
    return link
  }

  /**
   * Removes the links older than the one visible at `main`, and calls `visit` for each. A tombstone
   * that is the newest link at `main` is removed too, unless it is exactly at `main` and
   * `keepsTombstone` is set. Returns the new head; 0 if the chain is now empty. Cost: O(log n)
   * plus the removed links.
   */
  truncate(head: number, options: TruncateOptions, visit: (link: number) => void): number {
    const visible = this.find(head, options.main)
    if (visible === 0) return head
    const isKept =
      !this.isTombstone(visible) || (options.keepsTombstone && this.main(visible) === options.main)
    const obsolete = isKept ? this.previous(visible) : visible
    if (obsolete === 0) return head
    let oldest = obsolete
    while (this.previous(oldest) !== 0) oldest = this.#word(oldest, JUMP) || this.previous(oldest)
    const { linksMax = Number.POSITIVE_INFINITY } = options
    const count = Math.min(linksMax, this.#distance(obsolete, oldest) + 1)
    const first = this.#detach(head, oldest, count)
    for (let removed = first; removed !== 0; ) {
      const next = this.previous(removed)
      visit(removed)
      this.#release(removed)
      removed = next
    }
    return first === head ? 0 : head
  }

  /**
   * Clears all pointers to the `count` oldest links, and returns the newest of those links. Jumps
   * are nested, so every jump across the cut starts on the search path to the cut.
   */
  #detach(head: number, oldest: number, count: number): number {
    invariant(count > 0, 'at least one link is detached')
    let link = head
    while (this.#distance(link, oldest) >= count) {
      const jump = this.#word(link, JUMP)
      if (jump !== 0 && this.#distance(jump, oldest) >= count) {
        link = jump
        continue
      }
      const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
      const at = (link & CHUNK_MASK) * WORDS
      link = this.previous(link)
      chunk[at + JUMP] = 0
      if (this.#distance(link, oldest) < count) chunk[at + PREVIOUS] = 0
    }
    return link
  }

  /**
   * The number of steps from a link to an older link. Depths count removed links too, and may wrap
   * around.
   */
  #distance(link: number, older: number): number {
    return (this.#word(link, DEPTH) - this.#word(older, DEPTH)) >>> 0
  }

  /** Sets the pointers of a new head; jumps double as in a skew-binary list. */
  #join(link: number, head: number): void {
    const jump = this.#word(head, JUMP)
    const depth = this.#word(head, DEPTH)
    const jumpDepth = this.#word(jump, DEPTH)
    const far = this.#word(jump, JUMP)
    const isPair = depth - jumpDepth === jumpDepth - this.#word(far, DEPTH)
    const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
    const at = (link & CHUNK_MASK) * WORDS
    chunk[at + PREVIOUS] = head
    chunk[at + JUMP] = isPair ? far : head
    chunk[at + DEPTH] = depth + 1
  }

  #allocate(): number {
    this.#count++
    const link = this.#free
    if (link !== 0) {
      this.#free = this.#word(link, PREVIOUS)
      return link
    }
    invariant(this.#used < 0xffff_ffff, 'the index holds at most 2^32 - 1 revisions')
    const fresh = ++this.#used
    if (fresh >>> CHUNK_BITS === this.#chunks.length) {
      this.#chunks.push(new Uint32Array(CHUNK_LINKS * WORDS))
    }
    return fresh
  }

  #release(link: number): void {
    this.#count--
    const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
    chunk[(link & CHUNK_MASK) * WORDS + PREVIOUS] = this.#free
    this.#free = link
  }

  /** One word of a link. */
  #word(link: number, offset: number): number {
    return (this.#chunks[link >>> CHUNK_BITS] as Uint32Array)[
      (link & CHUNK_MASK) * WORDS + offset
    ] as number
  }
}
