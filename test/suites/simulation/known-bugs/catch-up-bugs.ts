import { logIndex, type MemberId } from '../../../../src/base/ids.js'
import type { LogPosition } from '../../../../src/core/raft/log-position.js'
import { LogTerms } from '../../../../src/member/catch-up/log-terms.js'
import type { NodeAdapter, SimulatedNode } from '../node.js'
import type { SimulationOptions } from '../options.js'
import type { KnownBug } from './known-bug.js'
import { changingReady, PARTITIONS, replaced, shaped } from './tools.js'

/** The cluster version is set within this many entries. */
const FIRST_WRITES = 30
/** The duration of the faults. */
const LAG_MS_MAX = 25_000

/** Five members take turns at falling behind and at leading, and the WAL keeps much. */
const lagging =
  (downgradeMs: number) =>
  (options: SimulationOptions): SimulationOptions => ({
    ...shaped(
      { ...PARTITIONS, 'move-leader': 4 },
      { put: 30, compact: 0 },
      { catchUpEntries: 1, cutSlackEntries: 1, walSegmentBytes: 131_072, walFilesMax: 5 },
    )(options),
    memberCount: 5,
    walCatchUp: { downgradeMs, readFaultPerMille: 0 },
  })

/** The first follower that falls behind waits for a leader that has received a snapshot since. */
function oneLagsLong(): NodeAdapter {
  let laggard: MemberId | undefined
  const snapshotIndexes = new Map<SimulatedNode, number>()
  const noting = changingReady((ready, place) => {
    if (ready.snapshot !== undefined) snapshotIndexes.set(place, ready.snapshot.metadata.index)
    return ready
  })
  return {
    node: (place, node) => {
      const untilMs = place.nowMs() + LAG_MS_MAX
      const useCompactedLog = node.useCompactedLog.bind(node)
      node.useCompactedLog = (log) => {
        const term = log.term.bind(log)
        log.term = (follower, index) => {
          if (index > FIRST_WRITES) laggard ??= follower
          if (follower !== laggard) return 'unavailable'
          const waits = (snapshotIndexes.get(place) ?? 0) <= index && place.nowMs() < untilMs
          return waits ? 'pending' : term(follower, index)
        }
        useCompactedLog(log)
      }
      return noting.node?.(place, node) ?? node
    },
  }
}

/** Bugs of a leader that sends entries from its WAL. */
export const CATCH_UP_BUGS: readonly KnownBug[] = [
  {
    name: 'overwritten entries are sent from the WAL',
    foundBy: ['overwritten-entry'],
    shape: lagging(0),
    install: () => replaced(LogTerms.prototype, 'has', () => () => true),
  },
  {
    name: 'entries before an installed snapshot are sent from the WAL',
    foundBy: ['replaced-entry'],
    // Short reads end before the gap that a snapshot leaves.
    shape: (options) => ({ ...lagging(0)(options), thresholds: { 'wal/read-window-bytes': 512 } }),
    create: oneLagsLong,
    install: () => {
      const lastEntries = new WeakMap<LogTerms, LogPosition>()
      const undoSnapshots = replaced(LogTerms.prototype, 'addSnapshot', () => () => undefined)
      const undoEntries = replaced(LogTerms.prototype, 'addEntry', (addEntry) => {
        return function (this: LogTerms, entry): void {
          // The entries that the snapshot stands for count as present.
          const last = lastEntries.get(this) ?? entry
          for (let at = last.index + 1; at < entry.index; at++)
            addEntry.call(this, { index: logIndex(at), term: last.term })
          addEntry.call(this, entry)
          lastEntries.set(this, entry)
        }
      })
      return () => {
        undoEntries()
        undoSnapshots()
      }
    },
  },
  {
    name: 'entries before a downgrade are sent from the WAL',
    foundBy: ['hidden-entry'],
    shape: lagging(3000),
    install: () =>
      replaced(LogTerms.prototype, 'restartAt', (restartAt) => {
        return function (this: LogTerms, position): void {
          const isEntry = 'data' in position
          if (!isEntry) restartAt.call(this, position)
        }
      }),
  },
]
