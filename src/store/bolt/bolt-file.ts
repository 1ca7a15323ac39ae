import { invariant } from '../../base/invariant.js'
import {
  ANNOTATION,
  BUCKET_HEADER_BYTES,
  fnv1a,
  HEADER_BYTES,
  META,
  NO_FREELIST,
  viewOf,
} from './bolt-format.js'
import { BoltFileError, BoltPage, readPageId } from './bolt-page.js'

export { BoltFileError } from './bolt-page.js'

/**
 * Reads exactly `bytes` bytes at `offset`; throws when the file has fewer. With `isTransient`, the
 * next such read may overwrite the result.
 */
export type ReadAt = (offset: number, bytes: number, isTransient?: boolean) => Uint8Array

export interface BoltEntry {
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** Length of the value, if it is known without reading the value. */
  readonly valueBytes?: number
}

const PAGE_BYTES_MIN = 512
const PAGE_BYTES_MAX = 65_536
/** Deeper than any tree whose branches have at least two children and whose ids fit the file. */
export const DEPTH_MAX = 64
/** Maximum size of a page with its overflow pages. etcd's values are far smaller. */
const NODE_BYTES_MAX = 2 ** 31

interface BoltMeta {
  /** The position of the meta page in the file. */
  readonly offset: number
  readonly pageBytes: number
  readonly root: number
  /** The freelist page; undefined if the freelist is not stored. */
  readonly freelist: number | undefined
  /** The first page that has never been used. */
  readonly highWater: number
  readonly transaction: bigint
}

/**
 * Reads an etcd database file (bbolt). The caller must ensure that no etcd is writing to it. Pages
 * are read on demand and not cached, so memory use is one page per tree level. Throws BoltFileError
 * if the file is corrupt or not a database. All integers are little-endian.
 */
export class BoltFile {
  readonly meta: BoltMeta
  readonly #readAt: ReadAt
  readonly #fileBytes: number

  constructor(readAt: ReadAt, fileBytes: number) {
    this.#readAt = readAt
    this.#fileBytes = fileBytes
    this.meta = this.#newestMeta()
  }

  /** Number of complete pages in the file. */
  get pages(): number {
    return Math.floor(this.#fileBytes / this.meta.pageBytes)
  }

  /** The first meta page, or the second if it is newer or the first is torn. */
  #newestMeta(): BoltMeta {
    const first = this.#metaAt(0)
    const sizes: number[] = []
    for (let size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) sizes.push(size)
    const second = (first === undefined ? sizes : [first.pageBytes])
      .map((size) => this.#metaAt(size))
      .find((meta) => meta !== undefined)
    if (first === undefined && second === undefined) throw new BoltFileError('invalid database')
    if (first === undefined || (second !== undefined && second.transaction > first.transaction)) {
      invariant(second !== undefined, 'one of two meta pages is valid')
      return second
    }
    return first
  }

  #metaAt(offset: number): BoltMeta | undefined {
    if (offset + HEADER_BYTES + META.bytes > this.#fileBytes) return undefined
    const bytes = this.#readAt(offset + HEADER_BYTES, META.bytes)
    const view = viewOf(bytes)
    const isMeta =
      view.getUint32(0, true) === META.magic && view.getUint32(4, true) === META.version
    const pageBytes = view.getUint32(8, true)
    if (!isMeta || pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX) return undefined
    const sum = view.getBigUint64(META.checkedBytes, true)
    if (sum !== fnv1a(bytes.subarray(0, META.checkedBytes))) return undefined
    const isListed = view.getBigUint64(32, true) !== NO_FREELIST
    return {
      offset,
      pageBytes,
      root: readPageId(view, 16),
      freelist: isListed ? readPageId(view, 32) : undefined,
      highWater: readPageId(view, 40),
      transaction: view.getBigUint64(48, true),
    }
  }

  /** The annotation in the current meta page, padded with zeros. */
  annotation(): Uint8Array {
    return this.#readAt(this.meta.offset + ANNOTATION.offset, ANNOTATION.bytes)
  }

  /** Names of the buckets, in bytewise order. */
  buckets(): string[] {
    const names: string[] = []
    for (const { page, at } of this.#bucketElements())
      names.push(new TextDecoder().decode(page.key(at)))
    return names
  }

  /**
   * All entries of a bucket in bytewise key order; none if the bucket does not exist. Keys and
   * values are views of their page. With `isTransient`, which is cheaper, an entry is valid only
   * until the next one is requested, and no other transient read of the file may come in between.
   */
  *entries(bucket: string, { isTransient = false } = {}): Generator<BoltEntry> {
    for (const root of this.#rootsNamed(bucket)) {
      for (const page of this.#leaves(root, isTransient)) {
        for (let at = 0; at < page.count; at += 1) {
          if (!page.isBucket(at)) yield { key: page.key(at), value: page.value(at) }
        }
      }
    }
  }

  /** The highest key of a bucket; undefined if it is empty or missing. Reads one path of pages. */
  lastKey(bucket: string): Uint8Array | undefined {
    const [root] = this.#rootsNamed(bucket)
    if (root === undefined) return undefined
    let page = typeof root === 'number' ? this.page(root) : root
    for (let depth = 0; !page.isLeaf; depth += 1) {
      if (!page.isNode || depth === DEPTH_MAX) throw page.corruption('expected a path to a leaf')
      page = this.page(page.child(page.count - 1))
    }
    return page.count === 0 ? undefined : page.key(page.count - 1)
  }

  *#rootsNamed(bucket: string): Generator<number | BoltPage> {
    const name = new TextEncoder().encode(bucket)
    for (const { page, at } of this.#bucketElements()) {
      const key = page.key(at)
      if (key.length !== name.length || key.some((byte, index) => byte !== name[index])) continue
      yield this.bucketRoot(page, at)
    }
  }

  /** The root of a bucket: a page id, or for an inline bucket the leaf stored in its value. */
  bucketRoot(page: BoltPage, at: number): number | BoltPage {
    const value = page.value(at)
    if (value.length < BUCKET_HEADER_BYTES) throw page.corruption(`bucket ${at} is truncated`)
    const root = readPageId(viewOf(value), 0)
    if (root !== 0) return root
    const inline = new BoltPage(value.slice(BUCKET_HEADER_BYTES), page.id)
    if (!inline.isLeaf) throw page.corruption(`inline bucket ${at} has page type ${inline.kind}`)
    return inline
  }

  /**
   * Reads a page of any kind, with its overflow pages. With `isTransient`, a leaf is valid only
   * until the next such read.
   */
  page(id: number, isTransient = false): BoltPage {
    const page = new BoltPage(this.#bytesOfPage(id, isTransient), id)
    return isTransient && !page.isLeaf ? page.copy() : page
  }

  #bytesOfPage(id: number, isTransient: boolean): Uint8Array {
    const { pageBytes } = this.meta
    const offset = id * pageBytes
    const left = this.#fileBytes - offset
    if (left < pageBytes) throw new BoltFileError(`page ${id}: out of bounds`)
    const bytes = this.#readAt(offset, pageBytes, isTransient)
    const view = viewOf(bytes)
    const found = view.getBigUint64(0, true)
    if (found !== BigInt(id)) throw new BoltFileError(`page ${id}: header has page id ${found}`)
    const overflow = view.getUint32(12, true)
    if (overflow === 0) return bytes
    const totalBytes = (overflow + 1) * pageBytes
    if (totalBytes > Math.min(left, NODE_BYTES_MAX)) {
      throw new BoltFileError(`page ${id}: its ${overflow} overflow pages are out of bounds`)
    }
    return this.#readAt(offset, totalBytes, isTransient)
  }

  /** The elements of the root bucket that are buckets, in order. */
  *#bucketElements(): Generator<{ readonly page: BoltPage; readonly at: number }> {
    for (const page of this.#leaves(this.meta.root, false)) {
      for (let at = 0; at < page.count; at += 1) if (page.isBucket(at)) yield { page, at }
    }
  }

  /** The leaves below a page, in order. */
  *#leaves(root: number | BoltPage, isTransient: boolean): Generator<BoltPage> {
    const path: { readonly page: BoltPage; next: number }[] = []
    let visits = 0
    const enter = (page: BoltPage): void => {
      if (!page.isNode) throw page.corruption('expected a branch or leaf page')
      // Each page occurs once in one tree, so more visits than pages mean a cycle.
      if (path.length >= DEPTH_MAX || visits > this.pages)
        throw page.corruption('the tree has a loop')
      path.push({ page, next: 0 })
      visits += 1
    }
    enter(typeof root === 'number' ? this.page(root, isTransient) : root)
    for (let position = path.at(-1); position !== undefined; position = path.at(-1)) {
      const { page } = position
      if (page.isLeaf) yield page
      if (page.isLeaf || position.next === page.count) path.pop()
      else enter(this.page(page.child(position.next++), isTransient))
    }
  }
}
