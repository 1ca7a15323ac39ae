import { compareBytes } from '../../core/mvcc/compare-bytes.js'
import { type BoltFile, DEPTH_MAX } from './bolt-file.js'
import { BoltFileError, type BoltPage } from './bolt-page.js'

/** Limit on reported problems: a file of gigabytes can have one on every page. */
const PROBLEMS_MAX = 10_000

/** The half-open key range that the parent branch allows for a page. */
interface Bounds {
  readonly from: Uint8Array | undefined
  readonly to: Uint8Array | undefined
}

/** One bit for each page. */
class PageSet {
  readonly #bits: Uint8Array

  constructor(pages: number) {
    this.#bits = new Uint8Array(Math.ceil(pages / 8) + 1)
  }

  has(page: number): boolean {
    return ((this.#bits[page >>> 3] ?? 0) & (1 << (page & 7))) !== 0
  }

  add(page: number): void {
    const at = page >>> 3
    if (at < this.#bits.length) this.#bits[at] = (this.#bits[at] ?? 0) | (1 << (page & 7))
  }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
const formatStack = (stack: readonly number[]): string => `[${stack.join(' ')}]`

/**
 * Lists the corruption in a database file, with the messages and in the order of bbolt's own check.
 * Empty if the file is intact. Also reports corruption at which bbolt panics, such as truncated
 * pages or wrong ids. Memory: two bits per page.
 */
export function checkDatabase(file: BoltFile): readonly string[] {
  return new Check(file).run()
}

class Check {
  readonly #file: BoltFile
  readonly #problems: string[] = []
  readonly #reached: PageSet
  readonly #freed: PageSet
  /** Bounds the traversal: trees that share pages could have more paths than there are pages. */
  #visitsLeft: number

  constructor(file: BoltFile) {
    this.#file = file
    this.#reached = new PageSet(file.pages)
    this.#freed = new PageSet(file.pages)
    this.#visitsLeft = file.pages * 2 + DEPTH_MAX
  }

  run(): readonly string[] {
    const { meta, pages } = this.#file
    if (meta.highWater > pages) {
      this.#report(`the file ends after ${pages} of ${meta.highWater} pages`)
    }
    for (const page of [0, 1]) this.#reached.add(page)
    if (meta.freelist !== undefined) this.#readFreelist(meta.freelist)
    this.#checkBucket(meta.root, 0)
    // Without a freelist, every unreachable page counts as free.
    if (meta.freelist !== undefined) this.#findLostPages()
    return this.#problems
  }

  #report(problem: string): void {
    if (this.#problems.length < PROBLEMS_MAX) this.#problems.push(problem)
  }

  /** Runs a step. Corruption aborts the step and is reported. */
  #guarded<T>(step: () => T): T | undefined {
    try {
      return step()
    } catch (error) {
      if (!(error instanceof BoltFileError)) throw error
      this.#report(error.message)
      return undefined
    }
  }

  #readFreelist(id: number): void {
    this.#guarded(() => {
      const page = this.#file.page(id)
      for (let at = 0; at <= page.overflow; at += 1) this.#reached.add(id + at)
      if (page.kind !== 'freelist') {
        throw new BoltFileError(`invalid freelist page: ${id}, page type is ${page.kind}`)
      }
      for (const free of page.freeIds()) {
        if (this.#freed.has(free)) this.#report(`page ${free}: already freed`)
        this.#freed.add(free)
      }
    })
  }

  #findLostPages(): void {
    const end = Math.min(this.#file.meta.highWater, this.#file.pages)
    for (let page = 0; page < end; page += 1) {
      if (!this.#reached.has(page) && !this.#freed.has(page)) {
        this.#report(`page ${page}: unreachable unfreed`)
      }
    }
  }

  /** Checks the tree rooted at this page, and then the trees of its nested buckets. */
  #checkBucket(root: number, depth: number): void {
    if (depth > DEPTH_MAX) {
      this.#report(`page ${root}: buckets are nested too deeply`)
      return
    }
    const below: number[] = []
    const misplaced: string[] = []
    this.#checkTree({ id: root, above: [], below, misplaced }, { from: undefined, to: undefined })
    for (const problem of misplaced) this.#report(problem)
    for (const bucket of below) this.#checkBucket(bucket, depth + 1)
  }

  /** Returns the last key of the subtree. Key order problems are added to `misplaced`. */
  #checkTree(
    node: Readonly<{ id: number; above: readonly number[]; below: number[]; misplaced: string[] }>,
    bounds: Bounds,
  ): Uint8Array | undefined {
    const { id, above, below, misplaced } = node
    const page = this.#guarded(() => this.#file.page(id, true))
    if (page === undefined) return undefined
    const stack = [...above, id]
    this.#noteReached(page, stack)
    if (stack.length > DEPTH_MAX || this.#visitsLeft <= 0) {
      this.#report(`page ${id}: the tree has a loop (stack: ${formatStack(stack)})`)
      return undefined
    }
    this.#visitsLeft -= 1
    if (!page.isNode) {
      misplaced.push(`unexpected page type for pgId:${id}`)
      return undefined
    }
    const order = new KeyOrder(page, stack, misplaced, bounds)
    return this.#guarded(() => {
      let last: Uint8Array | undefined
      for (let at = 0; at < page.count; at += 1) {
        const key = page.key(at)
        if (page.isLeaf) {
          page.valueBytes(at)
          order.check(at, id, key)
          last = key
          if (page.isBucket(at)) this.#noteBucket(page, at, below)
          continue
        }
        const child = page.child(at)
        order.check(at, child, key)
        const to = at + 1 < page.count ? page.key(at + 1) : bounds.to
        last = this.#checkTree({ id: child, above: stack, below, misplaced }, { from: key, to })
        order.previous = last
      }
      // The next leaf overwrites this one.
      return page.isLeaf ? last?.slice() : last
    })
  }

  #noteBucket(page: BoltPage, at: number, below: number[]): void {
    const root = this.#file.bucketRoot(page, at)
    if (typeof root === 'number') {
      below.push(root)
      return
    }
    for (let element = 0; element < root.count; element += 1) {
      root.key(element)
      root.value(element)
    }
  }

  #noteReached(page: BoltPage, stack: readonly number[]): void {
    const { highWater } = this.#file.meta
    if (page.id > highWater) {
      this.#report(`page ${page.id}: out of bounds: ${highWater} (stack: ${formatStack(stack)})`)
    }
    for (let id = page.id; id <= page.id + page.overflow; id += 1) {
      if (this.#reached.has(id)) {
        this.#report(`page ${id}: multiple references (stack: ${formatStack(stack)})`)
      }
      this.#reached.add(id)
    }
    if (this.#freed.has(page.id)) this.#report(`page ${page.id}: reachable freed`)
    else if (!page.isNode) {
      this.#report(`page ${page.id}: invalid type: ${page.kind} (stack: ${formatStack(stack)})`)
    }
  }
}

/** Checks that keys ascend within a page and lie within the bounds set by the parent page. */
class KeyOrder {
  /** The last key so far, including those of child pages. */
  previous: Uint8Array | undefined
  readonly #page: BoltPage
  readonly #stack: readonly number[]
  readonly #problems: string[]
  readonly #to: Uint8Array | undefined

  constructor(page: BoltPage, stack: readonly number[], problems: string[], bounds: Bounds) {
    this.#page = page
    this.#stack = stack
    this.#problems = problems
    this.#to = bounds.to
    this.previous = bounds.from
  }

  /** `where` is the page that bbolt's messages name: for a branch, the child. */
  check(at: number, where: number, key: Uint8Array): void {
    const { previous } = this
    this.previous = key
    const isAscending = previous === undefined || compareBytes(previous, key) < (at === 0 ? 1 : 0)
    const isInside = this.#to === undefined || compareBytes(key, this.#to) < 0
    if (!isAscending || !isInside) this.#explain({ at, where, key, previous })
  }

  #explain(
    found: Readonly<{
      at: number
      where: number
      key: Uint8Array
      previous: Uint8Array | undefined
    }>,
  ): void {
    const { at, where, key, previous = new Uint8Array(0) } = found
    const named = `key[${at}]=(hex)${hex(key)} on ${this.#page.kind} page(${where}) needs to be`
    const order = compareBytes(previous, key)
    if (at === 0 && order > 0) {
      this.#report(`the first ${named} >= the key in the ancestor (${hex(previous)}). Stack:`)
    }
    if (at > 0 && order >= 0) {
      const than = `than previous element (hex)${hex(previous)}. Stack:`
      this.#report(`${named} > (found ${order > 0 ? '<' : '='}) ${than}`)
    }
    if (this.#to !== undefined && compareBytes(key, this.#to) >= 0) {
      const next = `than key of the next element in ancestor (hex)${hex(previous)}`
      this.#report(`${named} < ${next}. Pages stack:`)
    }
  }

  #report(problem: string): void {
    if (this.#problems.length < PROBLEMS_MAX)
      this.#problems.push(`${problem} ${formatStack(this.#stack)}`)
  }
}
