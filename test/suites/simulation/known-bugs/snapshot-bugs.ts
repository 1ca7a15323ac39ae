import { SnapshotExchange } from '../../../../src/member/snapshot/snapshot-exchange.js'
import { BatchWriter } from '../../../../src/store/backend/batch-writer.js'
import type { SimulationOptions } from '../options.js'
import type { KnownBug } from './known-bug.js'
import { POWER, replaced, shaped } from './tools.js'

/** The delay of a snapshot's WAL record, microseconds. */
const LATE_US = 20_000

/** How late a flush with nothing to write completes, microseconds. */
const TOLD_LATE_US = 5000

/** Members fall behind repeatedly, and installing a snapshot is slow. */
const onSlowDisks = (options: SimulationOptions): SimulationOptions => ({
  ...shaped(
    { partition: 4, 'isolate-leader': 6 },
    { put: 30 },
    { snapshotCount: 3, catchUpEntries: 1, cutSlackEntries: 5 },
  )(options),
  clientCount: 8,
  faultMeanMs: 2000,
  disk: { latencyMeanUs: 20_000, stallPerMille: 10 },
})

/** Bugs in snapshots from other members. */
export const SNAPSHOT_BUGS: readonly KnownBug[] = [
  {
    name: 'a snapshot is installed before its WAL record is durable',
    foundBy: [
      'durable-first',
      'no-crash',
      'equal-state',
      'durability',
      'liveness',
      'model',
      'restored-history',
    ],
    shape: shaped(
      { ...POWER, 'isolate-leader': 3 },
      { put: 30 },
      { snapshotCount: 3, catchUpEntries: 1, cutSlackEntries: 5 },
    ),
    create: () => ({
      log: (_place, log) => ({
        get queuedBytes() {
          return log.queuedBytes
        },
        save: (write, done) => log.save(write, done),
        saveSnapshot: (_snapshot, done) => done(undefined),
        close: (done) => log.close(done),
      }),
    }),
  },
  {
    name: 'entries after a snapshot reach the WAL before it',
    foundBy: ['durable-first', 'no-crash', 'liveness', 'durability'],
    shape: shaped(
      { ...POWER, 'isolate-leader': 3 },
      { put: 30 },
      { snapshotCount: 3, catchUpEntries: 1, cutSlackEntries: 5 },
    ),
    create: () => ({
      log: (place, log) => ({
        get queuedBytes() {
          return log.queuedBytes
        },
        save: (write, done) => log.save(write, done),
        saveSnapshot: (snapshot, done) => {
          place.defer(LATE_US, () => log.saveSnapshot(snapshot, () => undefined))
          done(undefined)
        },
        close: (done) => log.close(done),
      }),
    }),
  },
  {
    name: 'a second snapshot does not wait for the first',
    foundBy: [
      'no-crash',
      'equal-state',
      'monotonic',
      'model',
      'restored-history',
      'durable-first',
      'liveness',
    ],
    shape: onSlowDisks,
    install: () =>
      replaced(SnapshotExchange.prototype, 'install', (install) => {
        return function (this: SnapshotExchange, ...[snapshot, write, done]): void {
          install.call(this, snapshot, write, () => undefined)
          done()
        }
      }),
  },
  {
    name: 'a snapshot is opened while a batch is being written',
    foundBy: ['snapshot-body', 'no-crash'],
    shape: (options) => ({
      ...shaped(
        { partition: 4, 'isolate-leader': 6 },
        { put: 30 },
        { snapshotCount: 3, catchUpEntries: 1, cutSlackEntries: 1, backendBatchChangesMax: 1 },
      )(options),
      clientCount: 8,
      thinkMeanMs: 10,
      disk: { latencyMeanUs: 1000, stallPerMille: 0 },
      // A follower whose transfer fails requests another.
      network: { ...options.network, tornSnapshotPerMille: 500 },
    }),
    create: () => ({
      member: (place, { backend }) => {
        const { prototype } = BatchWriter
        const { flush } = prototype
        // There is nothing to write, so no batch is held back until the caller's callback has run.
        const hasty: BatchWriter['flush'] = function (this: BatchWriter, sync, done, onCut) {
          if (sync || backend.isDirty || done === undefined) {
            flush.call(this, sync, done, onCut)
            return
          }
          onCut?.()
          place.defer(TOLD_LATE_US, () => done(undefined))
        }
        const openSnapshot = backend.whole.openSnapshot.bind(backend.whole)
        backend.whole.openSnapshot = (...parameters) => {
          prototype.flush = hasty
          try {
            openSnapshot(...parameters)
          } finally {
            prototype.flush = flush
          }
        }
      },
    }),
  },
]
