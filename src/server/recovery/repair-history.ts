/** The automatic repairs of a member, in `member/repairs`: one line of JSON for each. */
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import { type DataLocation, memberPath } from './data-location.js'

export const REPAIRS_FILE = 'repairs'
/** A member that needs another repair after this many within a day stops instead. */
export const REPAIRS_PER_DAY_MAX = 3
const DAY_MS = 24 * 3_600_000
/** Older records are dropped. */
const RECORDS_MAX = 100

export interface RepairRecord {
  /** Unix time, ms. */
  readonly timeMs: number
  readonly repair: string
  readonly code: string
  readonly problem: string
}

type Location = Omit<DataLocation, 'walDir'>

/** Oldest first. Corrupt lines are skipped, because this file must never prevent a start. */
export function readRepairs(location: Location): readonly RepairRecord[] {
  const path = memberPath(location, REPAIRS_FILE)
  if (location.disk.stat(path)?.kind !== 'file') return []
  const lines = new TextDecoder().decode(location.disk.read(path)).split('\n')
  return lines.flatMap((line) => {
    try {
      const record = JSON.parse(line) as RepairRecord
      return Number.isFinite(record.timeMs) ? [record] : []
    } catch {
      return []
    }
  })
}

/** Replaces the file atomically. Throws DiskError. */
export function writeRepairs(location: Location, records: readonly RepairRecord[]): void {
  const { disk } = location
  const path = memberPath(location, REPAIRS_FILE)
  const text = records.slice(-RECORDS_MAX).map((record) => `${JSON.stringify(record)}\n`)
  makeDurableDirectory(disk, memberPath(location))
  const file = disk.open(`${path}.tmp`, { create: true, isDurable: true })
  try {
    file.writeSync(new TextEncoder().encode(text.join('')), 0)
  } finally {
    file.close()
  }
  disk.rename(`${path}.tmp`, path)
  disk.syncDirectory(memberPath(location))
}

/** A record from the future counts for a day too, so that a step of the clock is harmless. */
export const countRecentRepairs = (records: readonly RepairRecord[], nowMs: number): number =>
  records.filter(({ timeMs }) => Math.abs(nowMs - timeMs) < DAY_MS).length
