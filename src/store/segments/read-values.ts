import { type Steps, wait } from '../../base/scheduling/steps.js'
import { UnreadableSegment } from './corrupt-segment.js'
import { BLOCK_BYTES, type Segment } from './segment.js'
import type { RowLocation } from './segment-set.js'

/** A row to read, and the index of its value in the result. */
export interface WantedRow extends RowLocation {
  readonly target: number
}

/** Rows of one segment that are read with one system call. */
interface Run {
  readonly segment: Segment
  readonly from: number
  until: number
  readonly rows: WantedRow[]
}

/**
 * Reads and verifies the values of many rows into `values`. Rows that are close to each other share
 * one read. Sorts `wanted`, which must not be empty. Throws CorruptSegment.
 */
export function* readValues(wanted: WantedRow[], values: (Uint8Array | undefined)[]): Steps {
  const runs = runsOf(wanted)
  const spans = runs.map((run) => run.segment.spanOf(run))
  const { files } = (runs[0] as Run).segment
  for (const { segment } of runs) segment.pin()
  try {
    const bytes = yield* wait<Uint8Array>((done) => files.readMany(spans, done))
    let start = 0
    for (const { segment, from, until, rows } of runs) {
      const base = start - segment.table.offset(from)
      for (const { position, target } of rows) {
        values[target] = segment.valueIn(bytes, base + segment.table.offset(position), position)
      }
      start = base + segment.table.offset(until)
    }
  } catch (error) {
    if (!(error instanceof UnreadableSegment)) throw error
    // The unreadable sector may lie between the wanted rows.
    for (const { segment, position, target } of wanted) {
      const { bytes, faults } = yield* segment.read(
        segment.spanOf({ from: position, until: position + 1 }),
      )
      values[target] = segment.valueIn(bytes, 0, position, faults)
    }
  } finally {
    for (const { segment } of runs) segment.unpin()
  }
}

function runsOf(wanted: WantedRow[]): Run[] {
  wanted.sort((a, b) => a.segment.id - b.segment.id || a.position - b.position)
  const runs: Run[] = []
  let run: Run | undefined
  for (const row of wanted) {
    const { segment, position } = row
    if (run === undefined || !isClose(run, row)) {
      run = { segment, from: position, until: position, rows: [] }
      runs.push(run)
    }
    run.until = position + 1
    run.rows.push(row)
  }
  return runs
}

/** The gap before a row may be as large as the row, so at most half of what is read is wasted. */
function isClose(run: Run, { segment, position }: RowLocation): boolean {
  if (run.segment !== segment) return false
  const { table } = segment
  const gapBytes = table.offset(position) - table.offset(run.until)
  const runBytes = table.offset(position + 1) - table.offset(run.from)
  return gapBytes <= table.recordBytes(position) && runBytes <= BLOCK_BYTES
}
