import { crc32c } from '../../base/crc32c.js'
import type { IndexedRows, RestoreTarget } from '../../core/mvcc/restore-target.js'
import type {
  EngineBatch,
  EngineEntry,
  EngineRange,
  KeyValueEngine,
} from '../../ports/key-value-engine.js'
import { FORMER_INDEX_BYTE, KEPT_INDEX_BYTE } from './buckets.js'

/**
 * Version of the header and the parts. An index of any other version is ignored. Version 2 has the
 * same layout, but may lack the tombstone of a key, which no check of the index can detect.
 */
const VERSION = 3
const VERSION_AT = 0
const PLACE_AT = 4
const PARTS_AT = 8
const SUM_AT = 12
const LAST_MAIN_AT = 16
const HEAD_SUM_AT = 24
const HEAD_BYTES = 28
const SUM_BYTES = 4
const PARTS_PER_READ = 16

const HEAD_KEY = new Uint8Array([KEPT_INDEX_BYTE])
/** That of earlier versions; its parts are behind it. */
const FORMER_HEAD_KEY = new Uint8Array([FORMER_INDEX_BYTE])

/**
 * Where parts lie. A new index is written into one of the first two places while the other still
 * has the one before. Earlier versions have theirs in the last.
 */
export const PLACES = [0, 1, 2] as const
export type Place = (typeof PLACES)[number]
export const FORMER: Place = 2
const PREFIXES = [[KEPT_INDEX_BYTE, 1], [KEPT_INDEX_BYTE, 2], [FORMER_INDEX_BYTE]] as const

/** What a kept index is. */
export interface KeptIndex {
  readonly place: Place
  readonly partCount: number
  /** All rows up to this main revision are in it, and some of the later ones. */
  readonly lastMain: number
}

/** Checksum of the parts so far. */
export const sumOfParts = (part: Uint8Array, before: number): number =>
  crc32c(part, 0, part.length, before)

/** Puts a part into a batch; `sum` is that of all parts up to this one. Returns its bytes. */
export function putPart(
  batch: Pick<EngineBatch, 'put'>,
  part: Uint8Array,
  { place, number, sum }: Readonly<{ place: Place; number: number; sum: number }>,
): void {
  const value = new Uint8Array(part.length + SUM_BYTES)
  value.set(part)
  viewOf(value).setUint32(part.length, sum)
  batch.put(keyOfPart(place, number), value)
}

/** Makes the index that was written the one that a start reads. */
export function putHead(
  batch: Pick<EngineBatch, 'put'>,
  { place, partCount, lastMain }: KeptIndex,
  sum: number,
): void {
  const bytes = new Uint8Array(HEAD_BYTES)
  const view = viewOf(bytes)
  view.setUint32(VERSION_AT, VERSION)
  view.setUint32(PLACE_AT, place)
  view.setUint32(PARTS_AT, partCount)
  view.setUint32(SUM_AT, sum)
  view.setBigUint64(LAST_MAIN_AT, BigInt(lastMain))
  view.setUint32(HEAD_SUM_AT, crc32c(bytes, 0, HEAD_SUM_AT))
  batch.put(HEAD_KEY, bytes)
}

/** Removes the header, so that no start reads the index, whichever release it is. */
export function deleteHead(batch: Pick<EngineBatch, 'delete'>): void {
  batch.delete(HEAD_KEY)
}

/** Removes a part that no index has any more; the first one of earlier versions with its head. */
export function deletePart(batch: Pick<EngineBatch, 'delete'>, place: Place, number: number): void {
  batch.delete(keyOfPart(place, number))
  if (place === FORMER && number === 0) batch.delete(FORMER_HEAD_KEY)
}

/** Behind the last part that lies in a place, whatever became of its index. */
export function partsIn(
  engine: KeyValueEngine,
  place: Place,
  done: (failure: Error | undefined, end: number) => void,
): void {
  const iterator = engine.iterator(rangeOf(place, 0), { isReverse: true })
  iterator.next(1, (failure, [last]) => {
    iterator.close()
    done(failure, last === undefined ? 0 : numberOf(place, last.key) + 1)
  })
}

/** An index that fits, or why there is none: undefined = none was kept. */
export type ReadOutcome =
  | Readonly<{ kept: KeptIndex; rows: IndexedRows }>
  | Readonly<{ kept?: never; why: string | undefined }>

/**
 * Reads the kept index into the target, if it is whole, of this format and not older than a
 * compaction: that may have removed the tombstone of a key which lives there. Otherwise the target
 * has forgotten what it took over. Fails when the engine does.
 */
export function readKeptIndex(
  engine: KeyValueEngine,
  { compactedMain, target }: Readonly<{ compactedMain: number; target: RestoreTarget }>,
  done: (failure: Error | undefined, outcome: ReadOutcome) => void,
): void {
  const stored = engine.get(HEAD_KEY)
  const head = stored && decodeHead(stored)
  if (typeof head !== 'object' || head.lastMain < compactedMain) {
    done(undefined, { why: typeof head === 'object' ? 'older than a compaction' : head })
    return
  }
  const { place, partCount, lastMain } = head
  const iterator = engine.iterator(rangeOf(place, 0, partCount))
  const rows: IndexedRows = { rowCount: 0, tombstoneCount: 0, valueBytes: 0 }
  let count = 0
  let sum = 0
  const take = ({ key, value }: EngineEntry): boolean => {
    const end = value.length - SUM_BYTES
    if (end < 0 || numberOf(place, key) !== count) return false
    const part = value.subarray(0, end)
    sum = sumOfParts(part, sum)
    count++
    return viewOf(value).getUint32(end) === sum && target.restoreIndexPart(part, lastMain, rows)
  }
  const finish = (isWhole: boolean): void => {
    iterator.close()
    if (!isWhole) target.forgetIndexParts()
    done(undefined, isWhole ? { kept: head, rows } : { why: 'damaged' })
  }
  // The next parts are being read while the last ones are taken over; damage ends it when they have
  // come.
  let isDamaged = false
  const onEntries = (failure: Error | undefined, entries: readonly EngineEntry[]): void => {
    if (failure !== undefined) {
      done(failure, { why: undefined })
      return
    }
    if (isDamaged || entries.length === 0) {
      finish(!isDamaged && count === partCount && sum === head.sum)
      return
    }
    iterator.next(PARTS_PER_READ, onEntries)
    isDamaged = !entries.every(take)
  }
  iterator.next(PARTS_PER_READ, onEntries)
}

function keyOfPart(place: Place, number: number): Uint8Array {
  const prefix = PREFIXES[place]
  const key = new Uint8Array(prefix.length + 4)
  key.set(prefix)
  viewOf(key).setUint32(prefix.length, number)
  return key
}

/** Of no part: -1. */
function numberOf(place: Place, key: Uint8Array): number {
  const { length } = PREFIXES[place]
  return key.length === length + 4 ? viewOf(key).getUint32(length) : -1
}

const rangeOf = (place: Place, from: number, until = 0xffff_ffff): EngineRange => ({
  start: keyOfPart(place, from),
  end: keyOfPart(place, until),
})

/** Returns the header, or why it cannot be used. */
function decodeHead(bytes: Uint8Array): (KeptIndex & { readonly sum: number }) | string {
  if (bytes.length !== HEAD_BYTES) return 'damaged'
  const view = viewOf(bytes)
  if (view.getUint32(HEAD_SUM_AT) !== crc32c(bytes, 0, HEAD_SUM_AT)) return 'damaged'
  if (view.getUint32(VERSION_AT) !== VERSION) return 'written by another release'
  const place = PLACES.find((each) => each === view.getUint32(PLACE_AT))
  if (place === undefined || place === FORMER) return 'damaged'
  return {
    place,
    partCount: view.getUint32(PARTS_AT),
    sum: view.getUint32(SUM_AT),
    lastMain: Number(view.getBigUint64(LAST_MAIN_AT)),
  }
}

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
