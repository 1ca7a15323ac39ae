import { threshold } from '../../base/fault-injection/buggify.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { Scheduler } from '../../ports/clock.js'
import { recordBytes } from '../../store/segments/segment-format.js'

/** Rows per event-loop iteration, which take a few milliseconds. */
const SCANNED_ROWS_MAX = 20_000
/** As a range end: all keys from the start on. */
const NO_END = '\0'

/** The counts of the MVCC store that tell history from live keys. */
export type HistoryCounts = Pick<MvccStore, 'liveKeyCount' | 'revisionCount'>

/** The rows that are history: overwritten and deleted values, and tombstones. */
export const historyRowCount = ({ liveKeyCount, revisionCount }: HistoryCounts): number =>
  revisionCount - liveKeyCount

/**
 * Measures the average backend size of a history row, bytes, which can be far from that of a live
 * key. Scans the key index in chunks, and reads no row. `done` is never called synchronously.
 */
export function measureHistoryRow(
  store: HistoryCounts & Pick<MvccStore, 'liveBytes'>,
  scheduler: Pick<Scheduler, 'soon'>,
  done: (rowBytes: number) => void,
): void {
  const rowCountBefore = historyRowCount(store)
  let valueBytes = 0
  const scanFrom = (start: string): void => {
    const rowsMax = threshold('history/scanned-rows', SCANNED_ROWS_MAX)
    const { historyBytes, next } = store.liveBytes.within(start, NO_END, rowsMax)
    valueBytes += historyBytes
    if (next !== undefined) scheduler.soon(() => scanFrom(next))
    // Writes and compactions change the count meanwhile. The higher one never overstates the size.
    else done(recordBytes(false, valueBytes / Math.max(1, rowCountBefore, historyRowCount(store))))
  }
  scheduler.soon(() => scanFrom(''))
}
