import { checkTable } from '../../../../src/platform/leveldb/format/level-format.js'
import type { SimulationOptions } from '../options.js'
import { LEVEL_DIRECTORY, StoredEngine } from '../world/stored-engine.js'
import type { KnownBug } from './known-bug.js'
import { replaced, shaped } from './tools.js'

/** LevelDB's files are corrupted again and again. Leases fill them, and no merge keeps a start from rolling back. */
const onBadDisks = (options: SimulationOptions): SimulationOptions => ({
  ...shaped(
    { 'damaged-store': 10 },
    { grant: 60, revoke: 10, put: 10, compact: 0 },
    { backendBatchIntervalMs: 10, snapshotCount: 10_000 },
  )(options),
  faultMeanMs: 300,
})

const STATE_CHECKERS = [
  'equal-state',
  'equal-hash',
  'restored-history',
  'replay-check',
  'no-crash',
  'watch',
  'model',
  'lease-end',
  'revisions',
]

/** Bugs in how startup handles corrupt backend files. */
export const DAMAGE_BUGS: readonly KnownBug[] = [
  {
    name: 'the checksums of LevelDB tables are not verified',
    foundBy: STATE_CHECKERS,
    shape: onBadDisks,
    install: () =>
      replaced(
        StoredEngine.prototype,
        'files',
        (files) =>
          function (this: StoredEngine) {
            const disk = files.call(this)
            const hasCorruptTable = disk
              .list(LEVEL_DIRECTORY)
              .some(
                (name) =>
                  name.endsWith('.ldb') && checkTable(disk.read(`${LEVEL_DIRECTORY}/${name}`)),
              )
            return hasCorruptTable ? this.intactFiles() : disk
          },
      ),
  },
  {
    name: 'a LevelDB log is replayed although the previous one is truncated',
    foundBy: STATE_CHECKERS,
    shape: onBadDisks,
    install: () =>
      replaced(
        StoredEngine.prototype,
        'damage',
        () =>
          function (this: StoredEngine, _kind, prng) {
            const [files, directory] = [this.writeFiles(prng), LEVEL_DIRECTORY]
            // Random corruption rarely hits the older log, so it always loses its second half.
            const older = files.list(directory).find((name) => name.endsWith('.log'))
            const file = files.open(`${directory}/${older}`, { create: false, isDurable: false })
            file.truncate(file.bytes >> 1)
            // Recovery sees no gap.
            this.files = this.intactFiles
            return true
          },
      ),
  },
]
