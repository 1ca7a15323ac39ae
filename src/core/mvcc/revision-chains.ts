import { invariant } from '../../base/invariant.js'

/** Marks a tombstone beside the sub revision. */
const TOMBSTONE = 0x8000_0000
/** Subs share a word with the mark: one transaction can make 2^31 changes. */
const SUB_MAX = TOMBSTONE - 1

/**
 * Words of a link: its main revision in two of them, its sub revision with the mark, the bytes of
 * its row, and the links that it knows.
 */
const WORDS = 7
const HIGH = 1
const SUB = 2
const ROW_BYTES = 3
const PREVIOUS = 4
const JUMP = 5
const DEPTH = 6
const HIGH_UNIT = 0x1_0000_0000

/** Links come in fixed chunks, so that growing never copies what is there. */
const CHUNK_BITS = 15
const CHUNK_LINKS = 1 << CHUNK_BITS
const CHUNK_MASK = CHUNK_LINKS - 1

/**
 * The revisions of all keys: one chain a key, from its newest revision to its oldest. A link is a
 * number, its fields lie side by side outside the JavaScript heap: 28 bytes a revision and nothing
 * for the collector.
 *
 * Each link also knows one far older link (skew-binary jumps), so that finding a past revision in a
 * chain of n takes O(log n) steps, and adding one stays O(1).
 */
export class RevisionChains {
  /** Link 0, which stands for none, has zeros everywhere. */
  readonly #chunks: Uint32Array[] = [new Uint32Array(CHUNK_LINKS * WORDS)]
  /** First of the freed links, chained through `previous`; 0 = none. */
  #free = 0
  #used = 0
  #count = 0

  /** Links in use: the revisions that the index knows. */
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
    for (let place = 0; place < links.length; place++) {
      const link = links[place] as number
      const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
      const at = (link & CHUNK_MASK) * WORDS
      mains[place] = (chunk[at + HIGH] as number) * HIGH_UNIT + (chunk[at] as number)
      subs[place] = (chunk[at + SUB] as number) & SUB_MAX
    }
    return { mains, subs }
  }

  isTombstone(link: number): boolean {
    return this.#word(link, SUB) >= TOMBSTONE
  }

  /** Bytes of the row's value, so that what is in use is known without reading rows that go. */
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

  /** Puts a revision in front of the chain that begins at `head` (0 = a new chain). */
  push(head: number, main: number, sub: number, isTombstone: boolean): number {
    invariant(sub <= SUB_MAX, 'a transaction makes fewer than 2^31 changes')
    const link = this.#take()
    const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
    const at = (link & CHUNK_MASK) * WORDS
    chunk[at] = main
    chunk[at + HIGH] = main / HIGH_UNIT
    chunk[at + SUB] = isTombstone ? sub + TOMBSTONE : sub
    if (head !== 0) this.#join(link, head)
    else {
      // Most keys have one revision: nothing has to be looked up for it.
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
   * The oldest `max` links, or a few more, whose main revision is above `main`: into `links`, the
   * newest first. Returns the newest of them; O(log n) beside what it gives.
   */
  linksAfter(head: number, main: number, max: number, links: number[]): number {
    const from = main === 0 ? 0 : this.#word(this.find(head, main), DEPTH)
    let last = head
    while (this.#word(last, DEPTH) > from + max) {
      const jump = this.#word(last, JUMP)
      last = this.#word(jump, DEPTH) >= from + max ? jump : this.previous(last)
    }
    // Those of one main revision stay together.
    if (last !== head) last = this.find(head, this.main(last))
    links.length = 0
    for (let link = last; this.#word(link, DEPTH) > from; link = this.previous(link)) {
      links.push(link)
    }
    return last
  }

  /**
   * Cuts the chain behind what a reader at `main` sees, and gives `visit` each link that goes. A
   * tombstone goes too when it is the newest at `main`, unless it is exactly at `main` and
   * `keepsTombstone`. Returns the chain's new head; 0 = nothing is left.
   */
  truncate(
    head: number,
    options: { readonly main: number; readonly keepsTombstone: boolean },
    visit: (link: number) => void,
  ): number {
    const seen = this.find(head, options.main)
    if (seen === 0) return head
    const isKept =
      !this.isTombstone(seen) || (options.keepsTombstone && this.main(seen) === options.main)
    let gone = isKept ? this.previous(seen) : seen
    if (gone === 0) return head
    const kept: number[] = []
    for (let link = head; link !== gone; link = this.previous(link)) kept.push(link)
    while (gone !== 0) {
      const next = this.previous(gone)
      visit(gone)
      this.#give(gone)
      gone = next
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

  #take(): number {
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

  #give(link: number): void {
    this.#count--
    const chunk = this.#chunks[link >>> CHUNK_BITS] as Uint32Array
    chunk[(link & CHUNK_MASK) * WORDS + PREVIOUS] = this.#free
    this.#free = link
  }

  /** One word of a link. */
  #word(link: number, place: number): number {
    return (this.#chunks[link >>> CHUNK_BITS] as Uint32Array)[
      (link & CHUNK_MASK) * WORDS + place
    ] as number
  }
}
