import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { type LeaseId, leaseId, NO_LEASE } from '../../../base/ids.js'
import { Reader, WireError } from '../../../wire/reader.js'
import { Writer } from '../../../wire/writer.js'
import { NO_SLOT } from '../key-index/key-index.js'
import type { StoreState } from '../store-state.js'
import type { IndexedRows, IndexParts } from './restore-target.js'

/** A part ends with the key that reaches this size, however few revisions it has. */
const PART_BYTES = 64 * 1024
/** Maximum of the encoded sub revision: twice the sub revision, plus 1 for a tombstone. */
const MARK_MAX = 0xffff_ffff

/**
 * Serializes the key index in key order, with prefix compression within each part. Each key has the
 * length of the shared prefix, its remaining bytes, the number of revisions, the metadata of the
 * newest revision, and the revisions from oldest to newest, with delta-encoded main revisions. A
 * key with many revisions continues in the next parts. Format: docs/internals/formats/backend.md.
 *
 * The store may change between two parts; each part has its keys as of the time it is created. The
 * revisions written for one key must have no gap. Revisions that a compaction removes afterwards do
 * no harm, because startup repeats that compaction, but only if the tombstone that ends them is
 * there too.
 */
export class IndexPartWriter implements IndexParts {
  readonly #state: StoreState
  readonly #revisionsMax: number
  readonly #writer = new Writer(PART_BYTES * 2)
  readonly #links: number[] = []
  /** Where the next part begins; undefined = nothing is left. */
  #nextKey: string | undefined = ''
  /** Main revision up to which that key has been written; 0 = not at all. */
  #writtenMain = 0
  /** Number of revisions that still fit in the current part. */
  #revisionsLeft = 0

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
    this.#revisionsLeft = this.#revisionsMax
    this.#state.index.walk(start, undefined, (key, slot) => {
      if (this.#revisionsLeft <= 0 || writer.position >= PART_BYTES) {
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

  /** Returns the main revision up to which the key has been written; 0 = completely. */
  #writeRevisions(key: string, slot: number): number {
    const { chains } = this.#state.index
    const writer = this.#writer
    const links = this.#links
    const head = this.#state.index.head(slot)
    const last = chains.linksAfter(head, this.#writtenMain, this.#revisionsLeft, links)
    this.#revisionsLeft -= links.length
    const isComplete = last === head
    writer.uint32(links.length * 2 + (isComplete ? 0 : 1))
    if (isComplete) this.#writeNewest(key, slot)
    let before = 0
    for (let at = links.length - 1; at >= 0; at--) {
      const link = links[at] as number
      const main = chains.main(link)
      writer.counter(main - before)
      writer.counter(chains.sub(link) * 2 + (chains.isTombstone(link) ? 1 : 0))
      writer.uint32(chains.rowBytes(link))
      before = main
    }
    return isComplete ? 0 : before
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
 * Restores the parts of a persisted index in order, and puts the leases of its live keys into
 * `leases`. If a part is invalid, the caller must discard everything restored so far.
 */
export class IndexPartReader {
  readonly #state: StoreState
  readonly #leases: Map<string, LeaseId>
  readonly #keys = new KeyDecoder()
  /** The key that continues in the next part, and its newest link so far. */
  #openKey: string | undefined
  #openHead = 0

  constructor(state: StoreState, leases: Map<string, LeaseId>) {
    this.#state = state
    this.#leases = leases
  }

  /** Returns false if the part is invalid or does not follow the previous one. */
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
    const keys = this.#keys
    keys.begin()
    while (reader.position < reader.bytesIn.length) {
      const key = keys.read(reader)
      if (key === undefined) return false
      // A continued key shares its prefix with itself, which is not in the index yet.
      const sharedBytes = this.#openKey === undefined ? keys.sharedBytes : 0
      if (this.#openKey !== undefined && this.#openKey !== key) return false
      const mark = reader.uint32()
      const isComplete = mark % 2 === 0
      const version = isComplete ? reader.counter() : 0
      const createRevision = version === 0 ? 0 : reader.counter()
      if (version !== 0 && reader.bool()) this.#leases.set(key, leaseId(reader.signedId()))
      const head = this.#readRevisions(reader, mark >>> 1, rows)
      if (head === 0) return false
      this.#openKey = isComplete ? undefined : key
      this.#openHead = isComplete ? 0 : head
      if (!isComplete) continue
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

/** Decodes the prefix-compressed keys of a part in one buffer, which holds the previous key. */
class KeyDecoder {
  /** Length of the prefix that the last key shares with its predecessor. */
  sharedBytes = 0
  #buffer = new Uint8Array(0)
  /** Cached views of the buffer, by key length: creating a view costs more than decoding a key. */
  readonly #views = new Map<number, Uint8Array>()
  #last: Uint8Array = this.#buffer

  /** The first key of a part shares nothing. */
  begin(): void {
    this.#last = this.#viewOf(0)
  }

  /** The next key; undefined if the bytes are invalid. */
  read(reader: Reader): string | undefined {
    const shared = reader.uint32()
    const rest = reader.uint32()
    const { bytesIn, position } = reader
    if (shared > this.#last.length || rest > bytesIn.length - position) return undefined
    if (shared + rest !== this.#last.length) this.#last = this.#viewOf(shared + rest)
    const key = this.#last
    // Usually only a few bytes, for which a loop is cheaper than creating a view.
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
