import { invariant } from '../../base/invariant.js'
import { ELEMENT_BYTES, HEADER_BYTES, PAGE_BRANCH, viewOf } from './bolt-format.js'
import { NodeList } from './node-list.js'

/** The page size of most systems. Readers take the actual size from the file. */
export const PAGE_BYTES = 4096

/** The share of a node's pages that may stay unused. A node of eight pages always meets this. */
const UNUSED_SHARE_MAX = 1 / 8

/**
 * Packs elements of known sizes into nodes. A node grows into overflow pages until it is dense:
 * with one page per node, values of 2,100 bytes would double the size of the file.
 */
class Packer {
  readonly #nodes = new NodeList()
  readonly #elementsMin: number
  #firstKey = new Uint8Array()
  #count = 0
  #bytes = HEADER_BYTES

  /** Each node but the last has at least `elementsMin` elements. */
  constructor(elementsMin: number) {
    this.#elementsMin = elementsMin
  }

  add(key: Uint8Array, valueBytes: number): void {
    const bytes = ELEMENT_BYTES + key.length + valueBytes
    const capacityBytes = Math.ceil(this.#bytes / PAGE_BYTES) * PAGE_BYTES
    const unusedBytes = capacityBytes - this.#bytes
    const isFull = bytes > unusedBytes && unusedBytes <= capacityBytes * UNUSED_SHARE_MAX
    if (isFull && this.#count >= this.#elementsMin) this.#close()
    if (this.#count === 0) this.#firstKey = key.slice()
    this.#count += 1
    this.#bytes += bytes
  }

  end(): NodeList {
    if (this.#count > 0) this.#close()
    return this.#nodes
  }

  #close(): void {
    this.#nodes.push({
      firstKey: this.#firstKey,
      count: this.#count,
      pages: Math.ceil(this.#bytes / PAGE_BYTES),
    })
    this.#count = 0
    this.#bytes = HEADER_BYTES
  }
}

/** Position and size of a node in the file. */
interface NodeLayout {
  readonly page: number
  readonly count: number
  readonly pages: number
}

/**
 * Plans the file layout of one bucket. A first pass over the entries collects their sizes. A second
 * pass writes the leaves as planned, and the branches follow. Memory: about 10 bytes per page.
 */
export class BucketPlan {
  readonly #leaves = new Packer(1)
  /** From the leaves up to the root. */
  #levels: readonly NodeList[] = []
  #firstPage = 0

  /** Adds the next entry, in bytewise key order. */
  add(key: Uint8Array, valueBytes: number): void {
    this.#leaves.add(key, valueBytes)
  }

  /** After the last entry, assigns pages starting at `firstPage`. Returns the next free page. */
  assignPages(firstPage: number): number {
    let below = this.#leaves.end()
    const levels = [below]
    while (below.length > 1) {
      // With one child per branch, the levels above long keys would never converge to one root.
      const packer = new Packer(2)
      for (const { firstKey } of below) packer.add(firstKey, 0)
      below = packer.end()
      levels.push(below)
    }
    this.#levels = levels
    this.#firstPage = firstPage
    return levels.reduce((page, level) => page + level.pages, firstPage)
  }

  /** The root page: the node of the last level, which may be the only leaf. */
  get rootPage(): number {
    const below = this.#levels.slice(0, -1)
    return below.reduce((page, level) => page + level.pages, this.#firstPage)
  }

  /** Entries and pages of each leaf, in order. */
  *leaves(): Generator<NodeLayout, undefined> {
    const [leaves] = this.#levels
    invariant(leaves !== undefined, 'pages are assigned before a bucket plan is read')
    let page = this.#firstPage
    for (const { count, pages } of leaves) {
      yield { page, count, pages }
      page += pages
    }
    return undefined
  }

  /** The branch pages, which follow the leaves level by level. */
  *branches(): Generator<Uint8Array> {
    let childPage = this.#firstPage
    let ownPage = this.#firstPage + (this.#levels[0]?.pages ?? 0)
    for (const [at, level] of this.#levels.entries()) {
      const below = this.#levels[at - 1]
      if (below === undefined) continue
      const children = below[Symbol.iterator]()
      for (const { count, pages } of level) {
        const bytes = new Uint8Array(pages * PAGE_BYTES)
        const view = viewOf(bytes)
        writeHeader(view, { page: ownPage, flags: PAGE_BRANCH, count, pages })
        let data = HEADER_BYTES + count * ELEMENT_BYTES
        for (let element = 0; element < count; element += 1) {
          const { value: child } = children.next()
          invariant(child !== undefined, 'a branch has as many children as were counted')
          const key = child.firstKey
          const offset = HEADER_BYTES + element * ELEMENT_BYTES
          view.setUint32(offset, data - offset, true)
          view.setUint32(offset + 4, key.length, true)
          view.setBigUint64(offset + 8, BigInt(childPage), true)
          bytes.set(key, data)
          data += key.length
          childPage += child.pages
        }
        yield bytes
        ownPage += pages
      }
    }
  }
}

export function writeHeader(
  view: DataView,
  header: Readonly<{ page: number; flags: number; count: number; pages: number }>,
): void {
  view.setBigUint64(0, BigInt(header.page), true)
  view.setUint16(8, header.flags, true)
  view.setUint16(10, header.count, true)
  view.setUint32(12, header.pages - 1, true)
}
