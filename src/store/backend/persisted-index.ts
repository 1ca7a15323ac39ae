import { crc32c } from '../../base/bytes/crc32c.js'
import type { IndexedRows, RestoreTarget } from '../../core/mvcc/restore/restore-target.js'
import type {
  EngineBatch,
  EngineEntry,
  EngineRange,
  KeyValueEngine,
} from '../../ports/key-value-engine.js'
import { LEGACY_INDEX_BYTE, PERSISTED_INDEX_BYTE } from './buckets.js'

/**
 * Version of the header and the parts. An index of any other version is ignored. Version 2 has the
 * same layout, but may lack the tombstone of a key, which no check of the index can detect.
 */
const VERSION = 3
const VERSION_AT = 0
const AREA_AT = 4
const PARTS_AT = 8
const SUM_AT = 12
const LAST_MAIN_AT = 16
const HEADER_SUM_AT = 24
const HEADER_BYTES = 28
const SUM_BYTES = 4
const PARTS_PER_READ = 16

const HEADER_KEY = new Uint8Array([PERSISTED_INDEX_BYTE])
/** Header key of releases 0.2.0 to 0.4.0. Their parts follow it. */
const LEGACY_HEADER_KEY = new Uint8Array([LEGACY_INDEX_BYTE])

/**
 * Key ranges that hold parts. A new index is written to one of the first two areas while the other
 * still holds the previous index. Releases 0.2.0 to 0.4.0 use the last area.
 */
export const INDEX_AREAS = [0, 1, 2] as const
export type IndexArea = (typeof INDEX_AREAS)[number]
export const LEGACY_AREA: IndexArea = 2
const PREFIXES = [
  [PERSISTED_INDEX_BYTE, 1],
  [PERSISTED_INDEX_BYTE, 2],
  [LEGACY_INDEX_BYTE],
] as const

/** Describes a copy of the key index that is stored in the engine to speed up startup. */
export interface PersistedIndex {
  readonly area: IndexArea
  readonly partCount: number
  /** The index covers all rows up to this main revision, and some later ones. */
  readonly lastMain: number
}

/** Running checksum of the parts. */
export const sumOfParts = (part: Uint8Array, before: number): number =>
  crc32c(part, 0, part.length, before)

/** Adds a part to a batch. `sum` is the running checksum including this part. */
export function putPart(
  batch: Pick<EngineBatch, 'put'>,
  part: Uint8Array,
  { area, number, sum }: Readonly<{ area: IndexArea; number: number; sum: number }>,
): void {
  const value = new Uint8Array(part.length + SUM_BYTES)
  value.set(part)
  viewOf(value).setUint32(part.length, sum)
  batch.put(keyOfPart(area, number), value)
}

/** Writes the header, which makes this index the one that startup reads. */
export function putHeader(
  batch: Pick<EngineBatch, 'put'>,
  { area, partCount, lastMain }: PersistedIndex,
  sum: number,
): void {
  const bytes = new Uint8Array(HEADER_BYTES)
  const view = viewOf(bytes)
  view.setUint32(VERSION_AT, VERSION)
  view.setUint32(AREA_AT, area)
  view.setUint32(PARTS_AT, partCount)
  view.setUint32(SUM_AT, sum)
  view.setBigUint64(LAST_MAIN_AT, BigInt(lastMain))
  view.setUint32(HEADER_SUM_AT, crc32c(bytes, 0, HEADER_SUM_AT))
  batch.put(HEADER_KEY, bytes)
}

/** Removes the header, so that no release reads the index at startup. */
export function deleteHeader(batch: Pick<EngineBatch, 'delete'>): void {
  batch.delete(HEADER_KEY)
}

/** Removes an unused part. The legacy header is removed together with the first legacy part. */
export function deletePart(
  batch: Pick<EngineBatch, 'delete'>,
  area: IndexArea,
  number: number,
): void {
  batch.delete(keyOfPart(area, number))
  if (area === LEGACY_AREA && number === 0) batch.delete(LEGACY_HEADER_KEY)
}

/** Finds one more than the highest part number in an area, whether or not its index is valid. */
export function partsIn(
  engine: KeyValueEngine,
  area: IndexArea,
  done: (failure: Error | undefined, end: number) => void,
): void {
  const iterator = engine.iterator(rangeOf(area, 0), { isReverse: true })
  iterator.next(1, (failure, [last]) => {
    iterator.close()
    done(failure, last === undefined ? 0 : numberOf(area, last.key) + 1)
  })
}

/** A usable index, or the reason why there is none. The reason is undefined if none was written. */
export type ReadOutcome =
  | Readonly<{ persisted: PersistedIndex; rows: IndexedRows }>
  | Readonly<{ persisted?: never; reason: string | undefined }>

/**
 * Reads the persisted index into the target. The index must be complete, of the current version and
 * not older than a compaction, which may have removed the tombstone of a key that the index lists
 * as live. Otherwise the target discards the parts it has restored. Fails if the engine does.
 */
export function readPersistedIndex(
  engine: KeyValueEngine,
  { compactedMain, target }: Readonly<{ compactedMain: number; target: RestoreTarget }>,
  done: (failure: Error | undefined, outcome: ReadOutcome) => void,
): void {
  const stored = engine.get(HEADER_KEY)
  const header = stored && decodeHeader(stored)
  if (typeof header !== 'object' || header.lastMain < compactedMain) {
    done(undefined, { reason: typeof header === 'object' ? 'older than a compaction' : header })
    return
  }
  const { area, partCount, lastMain } = header
  const iterator = engine.iterator(rangeOf(area, 0, partCount))
  const rows: IndexedRows = { rowCount: 0, tombstoneCount: 0, valueBytes: 0 }
  let count = 0
  let sum = 0
  const take = ({ key, value }: EngineEntry): boolean => {
    const end = value.length - SUM_BYTES
    if (end < 0 || numberOf(area, key) !== count) return false
    const part = value.subarray(0, end)
    sum = sumOfParts(part, sum)
    count++
    return viewOf(value).getUint32(end) === sum && target.restoreIndexPart(part, lastMain, rows)
  }
  const finish = (isComplete: boolean): void => {
    iterator.close()
    if (!isComplete) target.discardIndexParts()
    done(undefined, isComplete ? { persisted: header, rows } : { reason: 'corrupt' })
  }
  // Parts are read ahead, so corruption is reported only when the read in flight has finished.
  let isCorrupt = false
  const onEntries = (failure: Error | undefined, entries: readonly EngineEntry[]): void => {
    if (failure !== undefined) {
      done(failure, { reason: undefined })
      return
    }
    if (isCorrupt || entries.length === 0) {
      finish(!isCorrupt && count === partCount && sum === header.sum)
      return
    }
    iterator.next(PARTS_PER_READ, onEntries)
    isCorrupt = !entries.every(take)
  }
  iterator.next(PARTS_PER_READ, onEntries)
}

function keyOfPart(area: IndexArea, number: number): Uint8Array {
  const prefix = PREFIXES[area]
  const key = new Uint8Array(prefix.length + 4)
  key.set(prefix)
  viewOf(key).setUint32(prefix.length, number)
  return key
}

/** The part number in a key; -1 if it is not the key of a part. */
function numberOf(area: IndexArea, key: Uint8Array): number {
  const { length } = PREFIXES[area]
  return key.length === length + 4 ? viewOf(key).getUint32(length) : -1
}

const rangeOf = (area: IndexArea, from: number, until = 0xffff_ffff): EngineRange => ({
  start: keyOfPart(area, from),
  end: keyOfPart(area, until),
})

/** Returns the header, or why it cannot be used. */
function decodeHeader(bytes: Uint8Array): (PersistedIndex & { readonly sum: number }) | string {
  if (bytes.length !== HEADER_BYTES) return 'corrupt'
  const view = viewOf(bytes)
  if (view.getUint32(HEADER_SUM_AT) !== crc32c(bytes, 0, HEADER_SUM_AT)) return 'corrupt'
  if (view.getUint32(VERSION_AT) !== VERSION) return 'written by another release'
  const area = INDEX_AREAS.find((each) => each === view.getUint32(AREA_AT))
  if (area === undefined || area === LEGACY_AREA) return 'corrupt'
  return {
    area,
    partCount: view.getUint32(PARTS_AT),
    sum: view.getUint32(SUM_AT),
    lastMain: Number(view.getBigUint64(LAST_MAIN_AT)),
  }
}

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
