import { type LeaseId, leaseId, NO_LEASE } from '../../base/ids.js'
import { latin1FromBytes } from '../../base/latin1.js'
import { Reader, WireError } from '../../wire/reader.js'
import { Writer } from '../../wire/writer.js'
import { NO_SLOT } from './key-index.js'
import type { IndexedRows, IndexParts } from './restore-target.js'
import type { StoreState } from './store-state.js'

/** A part ends with the key that reaches this, however few revisions it has. */
const PART_BYTES = 64 * 1024
/** A sub revision, doubled, and the mark of a tombstone. */
const MARK_MAX = 0xffff_ffff

/**
 * Writes the index in the order of its keys. A key has what it shares with the one before it in the
 * same part, the rest of its bytes, how many revisions follow, what is known of the newest one, and
 * these revisions from the oldest on, main revisions as differences. A key with many revisions goes
 * on in the next parts. Format: docs/formats/backend.md.
 *
 * The store may change between two parts: each has its keys as they are when it is made. The
 * revisions written for one key must have no gap. Revisions that a compaction removes afterwards do
 * no harm, because a start repeats that compaction, but only if the tombstone that ends them is
 * there too.
 */
export class IndexPartWriter implements IndexParts {
  readonly #state: StoreState
  readonly #revisionsMax: number
  readonly #writer = new Writer(PART_BYTES * 2)
  readonly #links: number[] = []
  /** Where the next part begins; undefined = nothing is left. */
  #nextKey: string | undefined = ''
  /** Main revision up to which that key is written already; 0 = not at all. */
  #writtenMain = 0
  /** Revisions that the part at hand still takes. */
  #room = 0

  constructor(state: StoreState, revisionsMax: number) {
    this.#state = state
    this.#revisionsMax = revisionsMax
  }

  next(): Uint8Array | 'lost' | undefined {
    const start = this.#nextKey
    if (start === undefined) return undefined
    if (this.#writtenMain !== 0 && !this.#canContinue(start)) return 'lost'
    const writer = this.#writer
    let previous = ''
    this.#nextKey = undefined
    this.#room = this.#revisionsMax
    this.#state.index.walk(start, undefined, (key, slot) => {
      if (this.#room <= 0 || writer.position >= PART_BYTES) {
        this.#nextKey = key
        return false
      }
      this.#writeKey(key, previous)
      this.#writtenMain = this.#writeRevisions(key, slot)
      previous = key
      if (this.#writtenMain !== 0) this.#nextKey = key
      return this.#writtenMain === 0
    })
    return writer.position === 0 ? undefined : writer.take()
  }

  /**
   * Whether a partly written key still has the revision that was written last. A compaction removes
   * the oldest revisions first, so the key then has all later ones too.
   */
  #canContinue(key: string): boolean {
    const { index } = this.#state
    const slot = index.slotOf(key)
    if (slot === NO_SLOT) return false
    const link = index.chains.find(index.head(slot), this.#writtenMain)
    return index.chains.main(link) === this.#writtenMain
  }

  #writeKey(key: string, previous: string): void {
    const writer = this.#writer
    const most = Math.min(key.length, previous.length)
    let shared = 0
    while (shared < most && key.charCodeAt(shared) === previous.charCodeAt(shared)) shared++
    const rest = key.length - shared
    writer.uint32(shared)
    writer.uint32(rest)
    writer.reserve(rest)
    for (let at = shared; at < key.length; at++) {
      writer.buffer[writer.position++] = key.charCodeAt(at)
    }
  }

  /** Returns the main revision up to which the key is written; 0 = all of it is. */
  #writeRevisions(key: string, slot: number): number {
    const { chains } = this.#state.index
    const writer = this.#writer
    const links = this.#links
    const head = this.#state.index.head(slot)
    const last = chains.linksAfter(head, this.#writtenMain, this.#room, links)
    this.#room -= links.length
    const isWhole = last === head
    writer.uint32(links.length * 2 + (isWhole ? 0 : 1))
    if (isWhole) this.#writeNewest(key, slot)
    let before = 0
    for (let at = links.length - 1; at >= 0; at--) {
      const link = links[at] as number
      const main = chains.main(link)
      writer.counter(main - before)
      writer.counter(chains.sub(link) * 2 + (chains.isTombstone(link) ? 1 : 0))
      writer.uint32(chains.rowBytes(link))
      before = main
    }
    return isWhole ? 0 : before
  }

  #writeNewest(key: string, slot: number): void {
    const { index, attachments } = this.#state
    const writer = this.#writer
    const version = index.version(slot)
    writer.counter(version)
    if (version === 0) return
    writer.counter(index.createRevision(slot))
    const lease = attachments.leaseOf(key)
    writer.bool(lease !== NO_LEASE)
    if (lease !== NO_LEASE) writer.id(BigInt.asUintN(64, lease))
  }
}

/**
 * Takes over the parts of an index, in order, and the leases of its living keys into `leases`. What
 * was taken over has to be forgotten once a part makes no sense.
 */
export class IndexPartReader {
  readonly #state: StoreState
  readonly #leases: Map<string, LeaseId>
  readonly #names = new KeyNames()
  /** The key that goes on in the next part, and its newest link so far. */
  #openKey: string | undefined
  #openHead = 0

  constructor(state: StoreState, leases: Map<string, LeaseId>) {
    this.#state = state
    this.#leases = leases
  }

  /** False when the bytes are not a part or do not follow the one before. */
  read(part: Uint8Array, rows: IndexedRows): boolean {
    try {
      return this.#readKeys(new Reader(part), rows)
    } catch (thrown) {
      if (thrown instanceof WireError) return false
      throw thrown
    }
  }

  #readKeys(reader: Reader, rows: IndexedRows): boolean {
    const { index } = this.#state
    const names = this.#names
    names.begin()
    while (reader.position < reader.bytesIn.length) {
      const key = names.read(reader)
      if (key === undefined) return false
      // A key that goes on shares its bytes with itself, which the index has not got yet.
      const sharedBytes = this.#openKey === undefined ? names.sharedBytes : 0
      if (this.#openKey !== undefined && this.#openKey !== key) return false
      const mark = reader.uint32()
      const isWhole = mark % 2 === 0
      const version = isWhole ? reader.counter() : 0
      const createRevision = version === 0 ? 0 : reader.counter()
      if (version !== 0 && reader.bool()) this.#leases.set(key, leaseId(reader.signedId()))
      const head = this.#readRevisions(reader, mark >>> 1, rows)
      if (head === 0) return false
      this.#openKey = isWhole ? undefined : key
      this.#openHead = isWhole ? 0 : head
      if (!isWhole) continue
      if (index.chains.isTombstone(head) !== (version === 0)) return false
      if (!index.restoreKey({ key, sharedBytes, head, createRevision, version })) return false
    }
    return true
  }

  /** Returns the newest link; 0 = the revisions are not in order. */
  #readRevisions(reader: Reader, count: number, rows: IndexedRows): number {
    const { index } = this.#state
    const { chains } = index
    let head = this.#openHead
    let main = 0
    for (let left = count; left > 0; left--) {
      main += reader.counter()
      const mark = reader.counter()
      if (mark > MARK_MAX) return 0
      const sub = mark >>> 1
      const isTombstone = mark % 2 === 1
      if (head !== 0) {
        if (!chains.isBefore(head, main, sub)) return 0
        index.noteRewrite(main)
      } else if (isTombstone) index.noteRewrite(main + 1)
      const bytes = reader.uint32()
      head = chains.push(head, main, sub, isTombstone)
      chains.setRowBytes(head, bytes)
      rows.rowCount++
      rows.valueBytes += bytes
      if (isTombstone) rows.tombstoneCount++
    }
    return head
  }
}

/** Reads the keys of a part into one buffer, where each finds what it shares with the last one. */
class KeyNames {
  /** How many bytes the last key shares with the one before. */
  sharedBytes = 0
  #buffer = new Uint8Array(0)
  /** The start of the buffer in each length that keys had: a new view costs more than a key. */
  readonly #views = new Map<number, Uint8Array>()
  #last: Uint8Array = this.#buffer

  /** The first key of a part shares nothing. */
  begin(): void {
    this.#last = this.#viewOf(0)
  }

  /** The next key; undefined = the bytes are none. */
  read(reader: Reader): string | undefined {
    const shared = reader.uint32()
    const rest = reader.uint32()
    const { bytesIn, position } = reader
    if (shared > this.#last.length || rest > bytesIn.length - position) return undefined
    if (shared + rest !== this.#last.length) this.#last = this.#viewOf(shared + rest)
    const key = this.#last
    // Most often a few bytes: a loop costs less than a view of them.
    for (let at = 0; at < rest; at++) key[shared + at] = bytesIn[position + at] as number
    reader.position = position + rest
    this.sharedBytes = shared
    return latin1FromBytes(key)
  }

  #viewOf(length: number): Uint8Array {
    if (length > this.#buffer.length) {
      this.#buffer = new Uint8Array(length * 2)
      this.#buffer.set(this.#last)
      this.#views.clear()
    }
    const known = this.#views.get(length)
    if (known !== undefined) return known
    const view = this.#buffer.subarray(0, length)
    this.#views.set(length, view)
    return view
  }
}
