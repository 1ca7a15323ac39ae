import { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import type { SimulationOptions } from '../options.js'
import { SMALL_CHUNKS } from '../world/thresholds.js'
import type { KnownBug } from './known-bug.js'
import { PARTITIONS, replaced, shaped } from './tools.js'

/** The same with slow readers of responses that come one key at a time. */
const listed =
  (shape: (options: SimulationOptions) => SimulationOptions) =>
  (options: SimulationOptions): SimulationOptions => ({
    ...shape(options),
    keyCount: 12,
    watcherCount: 0,
    lists: { thinkMeanMs: 50, stallMeanMs: 500, responseBytesMax: 100 },
    thresholds: SMALL_CHUNKS,
  })

/** Responses that are read in chunks while the MVCC store changes. */
export const RANGE_BUGS: readonly KnownBug[] = [
  {
    name: 'a chunked read continues on the backend that a snapshot has replaced',
    foundBy: ['no-crash'],
    shape: listed(
      shaped(PARTITIONS, { put: 30, compact: 0 }, { catchUpEntries: 1, cutSlackEntries: 1 }),
    ),
    create: () => ({
      member: (_place, { backend }) => {
        Object.defineProperty(backend.rows, 'isClosed', { get: () => false })
      },
    }),
  },
  {
    name: 'a chunked response has the header of a later revision',
    foundBy: ['range'],
    shape: listed(shaped({}, { put: 30 })),
    install: () =>
      replaced(
        MvccStore.prototype,
        'openRange',
        (openRange) =>
          function (this: MvccStore, query) {
            const cursor = openRange.call(this, query)
            return Object.defineProperty(cursor, 'revision', { get: () => this.currentRevision })
          },
      ),
  },
]
