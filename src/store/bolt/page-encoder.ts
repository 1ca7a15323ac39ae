import { invariant } from '../../base/invariant.js'
import {
  ANNOTATION,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  ELEMENT_IS_BUCKET,
  fnv1a,
  HEADER_BYTES,
  META,
  PAGE_FREELIST,
  PAGE_LEAF,
  PAGE_META,
  viewOf,
} from './bolt-format.js'
import { BucketPlan, PAGE_BYTES, writeHeader } from './bucket-plan.js'

interface Entry {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

const FREELIST_PAGE = 2
/** The root bucket, which lists the buckets. The pages of the first bucket follow it. */
const ROOT_PAGE = 3

/** Bytes that a leaf with these entries needs. */
export const leafBytes = (entries: readonly Entry[]): number =>
  entries.reduce(
    (sum, { key, value }) => sum + ELEMENT_BYTES + key.length + value.length,
    HEADER_BYTES,
  )

/** A leaf with these entries, in the order given. */
function leafPage(
  entries: readonly Entry[],
  layout: Readonly<{ page: number; pages: number; flags?: number }>,
): Uint8Array {
  const { page, pages, flags = 0 } = layout
  const bytes = new Uint8Array(pages * PAGE_BYTES)
  writeHeader(viewOf(bytes), { page, flags: PAGE_LEAF, count: entries.length, pages })
  writeElements(bytes, entries, flags)
  return bytes
}

function writeElements(bytes: Uint8Array, entries: readonly Entry[], flags: number): void {
  const view = viewOf(bytes)
  let data = HEADER_BYTES + entries.length * ELEMENT_BYTES
  for (const [at, { key, value }] of entries.entries()) {
    const offset = HEADER_BYTES + at * ELEMENT_BYTES
    view.setUint32(offset, flags, true)
    view.setUint32(offset + 4, data - offset, true)
    view.setUint32(offset + 8, key.length, true)
    view.setUint32(offset + 12, value.length, true)
    bytes.set(key, data)
    bytes.set(value, data + key.length)
    data += key.length + value.length
  }
}

/** A bucket to write: either with its own tree, or small enough to be inline in the root bucket. */
export interface PlannedBucket {
  readonly name: string
  readonly content: BucketPlan | readonly Entry[]
}

/** As in bbolt, a bucket whose only leaf is at most this size is stored inline. */
export const INLINE_BYTES_MAX = PAGE_BYTES / 4

/** A bucket's value in the root bucket. A tree must already have its pages assigned. */
function bucketValue({ content }: PlannedBucket): Uint8Array {
  if (content instanceof BucketPlan) {
    const value = new Uint8Array(BUCKET_HEADER_BYTES)
    viewOf(value).setBigUint64(0, BigInt(content.rootPage), true)
    return value
  }
  const value = new Uint8Array(BUCKET_HEADER_BYTES + leafBytes(content))
  const page = value.subarray(BUCKET_HEADER_BYTES)
  writeHeader(viewOf(page), { page: 0, flags: PAGE_LEAF, count: content.length, pages: 1 })
  writeElements(page, content, 0)
  return value
}

/**
 * Assigns consecutive pages to the trees and returns the total number of pages. A tree takes 16
 * bytes in the root bucket wherever it is, so the root's size is known in advance.
 */
export function assignBucketPages(buckets: readonly PlannedBucket[]): number {
  let page = ROOT_PAGE + listPages(buckets)
  for (const { content } of buckets)
    if (content instanceof BucketPlan) page = content.assignPages(page)
  return page
}

function listPages(buckets: readonly PlannedBucket[]): number {
  const bytes = buckets.reduce((sum, { name, content }) => {
    const inline = content instanceof BucketPlan ? 0 : leafBytes(content)
    return (
      sum + ELEMENT_BYTES + new TextEncoder().encode(name).length + BUCKET_HEADER_BYTES + inline
    )
  }, HEADER_BYTES)
  return Math.ceil(bytes / PAGE_BYTES)
}

/** The pages before the first tree. Buckets are in bytewise name order; `pages` is the total. */
export function headerPages(
  buckets: readonly PlannedBucket[],
  pages: number,
  annotation?: Uint8Array,
): Uint8Array {
  const rootPages = listPages(buckets)
  const bytes = new Uint8Array((ROOT_PAGE + rootPages) * PAGE_BYTES)
  for (const page of [0, 1]) bytes.set(metaPage(page, pages), page * PAGE_BYTES)
  if (annotation !== undefined) {
    invariant(annotation.length <= ANNOTATION.bytes, 'an annotation fits in the meta page')
    bytes.set(annotation, PAGE_BYTES + ANNOTATION.offset)
  }
  const freelist = viewOf(bytes.subarray(FREELIST_PAGE * PAGE_BYTES))
  writeHeader(freelist, { page: FREELIST_PAGE, flags: PAGE_FREELIST, count: 0, pages: 1 })
  const entries = buckets.map((bucket) => ({
    key: new TextEncoder().encode(bucket.name),
    value: bucketValue(bucket),
  }))
  const root = leafPage(entries, { page: ROOT_PAGE, pages: rootPages, flags: ELEMENT_IS_BUCKET })
  bytes.set(root, ROOT_PAGE * PAGE_BYTES)
  return bytes
}

/** Pages 0 and 1 differ only in the transaction id, which equals the page id. */
function metaPage(page: number, pages: number): Uint8Array {
  const bytes = new Uint8Array(PAGE_BYTES)
  writeHeader(viewOf(bytes), { page, flags: PAGE_META, count: 0, pages: 1 })
  const meta = bytes.subarray(HEADER_BYTES, HEADER_BYTES + META.bytes)
  const view = viewOf(meta)
  view.setUint32(0, META.magic, true)
  view.setUint32(4, META.version, true)
  view.setUint32(8, PAGE_BYTES, true)
  view.setBigUint64(16, BigInt(ROOT_PAGE), true)
  view.setBigUint64(32, BigInt(FREELIST_PAGE), true)
  view.setBigUint64(40, BigInt(pages), true)
  view.setBigUint64(48, BigInt(page), true)
  view.setBigUint64(META.checkedBytes, fnv1a(meta.subarray(0, META.checkedBytes)), true)
  return bytes
}
