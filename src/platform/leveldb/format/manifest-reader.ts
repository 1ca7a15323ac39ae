import { isRangeError } from '../../../base/any-realm.js'
import { Cursor } from './level-cursor.js'

/** A table's level and key range. Each key ends with its type and sequence number. */
export interface TableEnds {
  readonly level: number
  readonly keys: readonly [first: Uint8Array, last: Uint8Array]
}

/** The files that make up a database, according to its manifest. */
export interface Manifest {
  /** Size in bytes of each live table, by its number. */
  readonly tables: ReadonlyMap<number, number>
  /** Level and key range of each live table, by its number. */
  readonly ends: ReadonlyMap<number, TableEnds>
  /** Logs from this number on hold what is in no table yet. */
  readonly logNumber: number
  readonly previousLogNumber: number
  /** The last sequence number when the first of these logs came into use, or slightly later. */
  readonly lastSequence: number
}

/** Replays a manifest's records; undefined if one of them cannot be parsed. */
export function readManifest(records: readonly Uint8Array[]): Manifest | undefined {
  const tables = new Map<number, number>()
  const ends = new Map<number, TableEnds>()
  let [previousLogNumber, lastSequence] = [0, 0]
  let logNumber: number | undefined
  try {
    for (const record of records) {
      const cursor = new Cursor(record)
      const logBefore = logNumber
      let sequence = 0
      while (!cursor.isAtEnd) {
        const tag = cursor.varint()
        if (tag === 1) cursor.skip(cursor.varint())
        else if (tag === 2) logNumber = cursor.varint()
        else if (tag === 3) cursor.varint()
        else if (tag === 4) sequence = cursor.varint()
        else if (tag === 5) {
          cursor.varint()
          cursor.skip(cursor.varint())
        } else if (tag === 6) {
          cursor.varint()
          const number = cursor.varint()
          tables.delete(number)
          ends.delete(number)
        } else if (tag === 7) {
          const level = cursor.varint()
          const number = cursor.varint()
          tables.set(number, cursor.varint())
          ends.set(number, { level, keys: [cursor.bytes(), cursor.bytes()] })
        } else if (tag === 9) previousLogNumber = cursor.varint()
        else return undefined
      }
      if (logNumber !== logBefore) lastSequence = sequence
    }
  } catch (error) {
    if (isRangeError(error)) return undefined
    throw error
  }
  if (logNumber === undefined) return undefined
  return { tables, ends, logNumber, previousLogNumber, lastSequence }
}
