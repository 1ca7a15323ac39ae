import { BatchWriter } from '../../../../src/store/backend/batch-writer.js'
import { StoredRows } from '../../../../src/store/backend/stored-rows.js'
import { recordBytes } from '../../../../src/store/segments/segment-format.js'
import { SegmentSet } from '../../../../src/store/segments/segment-set.js'
import { SegmentWriter } from '../../../../src/store/segments/segment-writer.js'
import type { SimulationOptions } from '../options.js'
import type { KnownBug } from './known-bug.js'
import { POWER, replaced, shaped } from './tools.js'

const CHURN = { put: 40, delete: 15, compact: 10, get: 10 }

/** Bugs in the storage of rows. */
export const SEGMENT_BUGS: readonly KnownBug[] = [
  {
    name: 'a tombstone is dropped while an older row of its key survives',
    foundBy: [
      'restored-history',
      'equal-state',
      'equal-hash',
      'model',
      'replay-check',
      'watch',
      'revisions',
    ],
    shape: (options) => ({ ...shaped({ crash: 4 }, CHURN)(options), keyCount: 12 }),
    install: () =>
      replaced(
        StoredRows.prototype,
        'deleteRow',
        (deleteRow) =>
          function (this: StoredRows, main, sub, isTombstone, valueBytes): void {
            if (isTombstone) deleteRow.call(this, main, sub, isTombstone, valueBytes)
            else this.inUseBytes -= recordBytes(isTombstone, valueBytes)
          },
      ),
  },
  {
    name: 'rows are not synced before the batch that lists them',
    foundBy: ['no-crash'],
    shape: shaped(POWER, { put: 30 }),
    install: () =>
      replaced(
        SegmentWriter.prototype,
        'sync',
        (sync) =>
          function* (this: SegmentWriter) {
            yield* this.write()
            // The writer counts the rows as synced, so only a power loss exposes the bug.
            const restore = replaced(this.segment.files, 'sync', () => (_, done) => done(undefined))
            yield* sync.call(this)
            restore()
          },
      ),
  },
  {
    name: 'the inputs of a merge are removed before the merge is durable',
    foundBy: ['no-crash'],
    shape: shaped({ ...POWER, defragment: 10 }, CHURN, { snapshotCount: 10_000 }),
    install: () => {
      const restoreFlush = replaced(
        BatchWriter.prototype,
        'flush',
        (flush) =>
          function (this: BatchWriter, sync, done, onCut): void {
            flush.call(this, sync && this.changes.merges.length === 0, done, onCut)
          },
      )
      const restoreCommit = replaced(
        SegmentSet.prototype,
        'commit',
        (commit) =>
          function (this: SegmentSet, batch, changes): void {
            commit.call(this, batch, changes)
            this.onDurable()
          },
      )
      return () => {
        restoreFlush()
        restoreCommit()
      }
    },
  },
  {
    name: 'a deletion during a merge is lost',
    foundBy: ['no-crash'],
    shape: (options): SimulationOptions => ({
      ...shaped({ defragment: 10 }, CHURN, { compactionBatchLimit: 1 })(options),
      faultMeanMs: 200,
      disk: { latencyMeanUs: 20_000, stallPerMille: 0 },
    }),
    install: () =>
      replaced(
        SegmentSet.prototype,
        'commit',
        (commit) =>
          function (this: SegmentSet, batch, changes): void {
            const outputs = changes.merges.flatMap(({ output }) => output ?? [])
            const restores = outputs.flatMap((output) => [
              replaced(output.deleted, 'add', () => () => 0),
              replaced(output, 'countGarbage', () => () => undefined),
            ])
            commit.call(this, batch, changes)
            for (const restore of restores) restore()
          },
      ),
  },
]
