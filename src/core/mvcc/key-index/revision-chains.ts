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

  /** Number of links in use, which is the number of revisions in the index. */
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

  /** Whether a link is older than a revision. */
  isBefore(link: number, main: number, sub: number): boolean {
    const own = this.main(link)
    return own < main || (own === main && this.sub(link) < sub)
  }

  /**
   * Removes the links older than the one visible at `main`, and calls `visit` for each. A tombstone
   * that is the newest link at `main` is removed too, unless it is exactly at `main` and
   * `keepsTombstone` is set. Returns the new head; 0 if the chain is now empty.
   */
  truncate(
    head: number,
    options: { readonly main: number; readonly keepsTombstone: boolean },
    visit: (link: number) => void,
  ): number {
    const visible = this.find(head, options.main)
    if (visible === 0) return head
    const isKept =
      !this.isTombstone(visible) || (options.keepsTombstone && this.main(visible) === options.main)
    let removed = isKept ? this.previous(visible) : visible
    if (removed === 0) return head
    const kept: number[] = []
    for (let link = head; link !== removed; link = this.previous(link)) kept.push(link)
    while (removed !== 0) {
      const next = this.previous(removed)
      visit(removed)
      this.#release(removed)
      removed = next
    }
    let rest = 0
    for (let at = kept.length - 1; at >= 0; at--) {
      const link = kept[at] as number
      this.#join(link, rest)
      rest = link
    }
    return rest
  }

  /** Sets the pointers of a new head; jumps double as in a skew-binary list. */
  #join(link: number, head: number): void {
    const jump = this.#word(head, JUMP)
    const depth = this.#word(head, DEPTH)
    const jumpDepth = this.#word(jump, DEPTH)
    const far = this.#word(jump, JUMP)
    const isPair = head !== 0 && depth - jumpDepth === jumpDepth - this.#word(far, DEPTH)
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
