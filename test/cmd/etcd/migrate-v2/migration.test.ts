// Goal: a member that does not list hidden keys causes no deletion of their copies. Method: one
// pass over an empty source, with a journal of earlier copies and a recording target.
import { expect, test } from 'vitest'
import type { Change } from '../../../../src/cmd/etcd/migrate-v2/changes.js'
import { Migration, type MigrationParts } from '../../../../src/cmd/etcd/migrate-v2/migration.js'

test.each([
  ['/', false, false, ['/a', '/_b', '/c/_d/e'], ['/a']],
  ['/', false, true, ['/a', '/_b'], ['/a', '/_b']],
  ['/_app', false, false, ['/_app/a', '/_app/_b'], ['/_app/a']],
  ['/_app', true, false, ['/a', '/_b'], ['/a']],
])('prefix %s, strip %s, listed %s', async (prefix, strip, hasHiddenKeys, copied, expected) => {
  const deleted: string[] = []
  const nothing = (): void => undefined
  const parts = {
    options: { prefix, strip },
    source: { read: async () => ({ root: { dir: true }, index: 9, readAtMs: 0, hasHiddenKeys }) },
    target: {
      write: async (batch: readonly Change[]) => {
        for (const change of batch) if (change.kind === 'delete') deleted.push(change.key)
        return 3
      },
    },
    journal: {
      copied: new Map(copied.map((key) => [key, { index: 1, revision: 2 }])),
      begin: nothing,
      done: nothing,
    },
    progress: { write: nothing },
  }
  await new Migration(parts as unknown as MigrationParts).pass()
  expect(deleted).toEqual(expected)
})
