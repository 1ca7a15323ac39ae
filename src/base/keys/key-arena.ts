import { WordColumn } from '../collections/columns.js'
import { threshold } from '../fault-injection/buggify.js'
import { invariant } from '../invariant.js'
import { KeyList } from './key-list.js'
import {
  compareRecords,
  copyKey,
  keyLength,
  keyString,
  recordBytes,
  WORD_BYTES,
  writeRecord,
} from './key-record.js'

/** Large enough for the allocator to map each page separately, and to unmap it when it is freed. */
const PAGE_BYTES = 256 * 1024
/** A key that would take more than this fraction of a page gets a page of its own. */
const SHARED_KEY_SHARE = 1 / 8
/**
 * A page with less live data is dropped, because whole pages count against the memory limit. What
 * it has left, and one more key, must fit into a page.
 */
const LIVE_SHARE_MIN = 1 - SHARED_KEY_SHARE

/** Consecutive entries, each a word with a slot and then the record of its key. */
interface Page {
  readonly number: number
  readonly view: DataView
  usedBytes: number
  /** Size of the entries that slots still refer to. */
  liveBytes: number
}

/** Page 0, in which every slot without a key finds the empty key. */
const NO_PAGE: Page = {
  number: 0,
  view: new DataView(new ArrayBuffer(WORD_BYTES)),
  usedBytes: WORD_BYTES,
  liveBytes: WORD_BYTES,
}

const entryBytes = (length: number): number => WORD_BYTES + recordBytes(length)

/**
 * The keys of numbered slots, in pages outside the JavaScript heap, so that the garbage collector
 * traces no object per key. A key costs its bytes, padded to a word, and 16 more.
 *
 * Pages are append-only. When more than an eighth of a full page is deleted, its remaining keys
 * move to the open page and the page is dropped.
 */
export class KeyArena {
  readonly #pageBytes = threshold('keys/page-bytes', PAGE_BYTES)
  readonly #pages: Page[] = [NO_PAGE]
  readonly #freePageNumbers: number[] = []
  /** Two words per slot: the number of its page, and the offset of its record. */
  readonly #addresses = new WordColumn()
  /** The page to which keys are appended. */
  #open = NO_PAGE
  /** The page of the last deleted key. */
  #shrinking = NO_PAGE
  #allocatedBytes = 0

  /** Size of all pages. */
  get allocatedBytes(): number {
    return this.#allocatedBytes
  }

  /** The view that contains the slot's key record, until the arena changes. */
  viewOf(slot: number): DataView {
    return this.#pageOf(slot).view
  }

  /** The offset of that record. */
  offsetOf(slot: number): number {
    return this.#addresses.get(slot * 2 + 1)
  }

  /** The key as a new latin1 string; empty if the slot has no key. */
  keyOf(slot: number): string {
    return keyString(this.viewOf(slot), this.offsetOf(slot))
  }

  lengthOf(slot: number): number {
    return keyLength(this.viewOf(slot), this.offsetOf(slot))
  }

  /** Compares the slot's key with one that a `KeyProbe` has loaded; see `compareRecords`. */
  compare(slot: number, probe: DataView): number {
    return compareRecords(this.viewOf(slot), this.offsetOf(slot), probe, 0)
  }

  /** Compares the keys of two slots; see `compareRecords`. */
  compareSlots(one: number, other: number): number {
    return compareRecords(
      this.viewOf(one),
      this.offsetOf(one),
      this.viewOf(other),
      this.offsetOf(other),
    )
  }

  /**
   * Copies the key to `start` of `target`, and returns its end. It may overwrite three more bytes.
   */
  copyTo(slot: number, target: Uint8Array, start: number): number {
    return copyKey(this.viewOf(slot), this.offsetOf(slot), target, start)
  }

  /** The current keys of these slots. */
  list(slots: ArrayLike<number>): KeyList {
    const views = new Array<DataView>(slots.length)
    const offsets = new Uint32Array(slots.length)
    for (let at = 0; at < slots.length; at++) {
      views[at] = this.viewOf(slots[at] as number)
      offsets[at] = this.offsetOf(slots[at] as number)
    }
    return new KeyList(views, offsets)
  }

  /** Gives a key to a slot that has none. */
  add(slot: number, key: string): void {
    invariant(this.#pageOf(slot) === NO_PAGE, 'a slot has one key')
    const { view } = this.#allocate(slot, key.length)
    writeRecord(key, view, this.offsetOf(slot))
  }

  /** Removes the slot's key. Cost: amortized O(length), and at most one page. */
  delete(slot: number): void {
    const page = this.#pageOf(slot)
    invariant(page !== NO_PAGE, 'a deleted key must be present')
    page.liveBytes -= entryBytes(this.lengthOf(slot))
    this.#setAddress(slot, NO_PAGE, 0)
    // A page is checked when the deletions leave it. Otherwise a compaction of neighbouring keys
    // would move most of them just before it deletes them.
    const previous = this.#shrinking
    this.#shrinking = page
    if (previous !== page && previous !== this.#open) this.#dropIfSparse(previous)
  }

  #pageOf(slot: number): Page {
    return this.#pages[this.#addresses.get(slot * 2)] as Page
  }

  #setAddress(slot: number, page: Page, offset: number): void {
    this.#addresses.set(slot * 2, page.number)
    this.#addresses.set(slot * 2 + 1, offset)
  }

  /** Appends an entry, whose record the caller must write, and points the slot to it. */
  #allocate(slot: number, length: number): Page {
    const bytes = entryBytes(length)
    const isShared = bytes <= this.#pageBytes * SHARED_KEY_SHARE
    const page = isShared ? this.#openPageFor(bytes) : this.#newPage(bytes)
    page.view.setInt32(page.usedBytes, slot, true)
    this.#setAddress(slot, page, page.usedBytes + WORD_BYTES)
    page.usedBytes += bytes
    page.liveBytes += bytes
    return page
  }

  #openPageFor(bytes: number): Page {
    const page = this.#open
    if (page.usedBytes + bytes <= page.view.byteLength) return page
    this.#open = this.#newPage(this.#pageBytes)
    // This leaves room for one key in the new page.
    this.#dropIfSparse(page)
    return this.#open
  }

  #newPage(bytes: number): Page {
    const number = this.#freePageNumbers.pop() ?? this.#pages.length
    const page = { number, view: new DataView(new ArrayBuffer(bytes)), usedBytes: 0, liveBytes: 0 }
    this.#pages[number] = page
    this.#allocatedBytes += bytes
    return page
  }

  #dropIfSparse(page: Page): void {
    if (page.liveBytes >= page.usedBytes * LIVE_SHARE_MIN || this.#pages[page.number] !== page)
      return
    const { view } = page
    for (let at = WORD_BYTES; at < page.usedBytes; at += entryBytes(keyLength(view, at))) {
      const slot = view.getInt32(at - WORD_BYTES, true)
      if (this.#pageOf(slot) === page && this.offsetOf(slot) === at) this.#move(slot, view, at)
    }
    this.#pages[page.number] = NO_PAGE
    this.#allocatedBytes -= view.byteLength
    this.#freePageNumbers.push(page.number)
  }

  #move(slot: number, from: DataView, fromAt: number): void {
    const length = keyLength(from, fromAt)
    const { view } = this.#allocate(slot, length)
    const start = this.offsetOf(slot)
    for (let at = 0; at < recordBytes(length); at += WORD_BYTES)
      view.setInt32(start + at, from.getInt32(fromAt + at, true), true)
  }
}
