import { checkLevelDirectory } from '../../../src/platform/leveldb/verify/level-check.js'
import { StoredEngine } from '../world/stored-engine.js'
import type { KnownBug } from './known-bug.js'
import { replaced, shaped } from './tools.js'

/** Files of the store are damaged again and again, with much in them. */
const onBadDisks = shaped({ 'damaged-store': 10, 'check-hashes': 5 }, { put: 30, list: 10 })

/** What a start makes of damage in the store's files. */
export const DAMAGE_BUGS: readonly KnownBug[] = [
  {
    name: 'the tables of a store are trusted without a look at their checksums',
    foundBy: [
      'equal-state',
      'equal-hash',
      'replay-check',
      'no-crash',
      'watch',
      'model',
      'restored-history',
    ],
    shape: onBadDisks,
    install: () =>
      replaced(StoredEngine.prototype, 'verify', () => (files, directory, log) => {
        checkLevelDirectory(files, directory, log)
        return undefined
      }),
  },
  {
    name: 'a log of the store is read although the one before lacks its end',
    foundBy: [
      'equal-state',
      'equal-hash',
      'replay-check',
      'no-crash',
      'watch',
      'model',
      'restored-history',
    ],
    shape: onBadDisks,
    install: () =>
      replaced(
        StoredEngine.prototype,
        'verify',
        (verify) =>
          function (this: StoredEngine, files, directory, log): Error | undefined {
            // What is to be set aside stays where it is.
            files.rename = () => undefined
            return verify.call(this, files, directory, log)
          },
      ),
  },
]
