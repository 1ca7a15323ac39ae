// Goal: a member that is its whole cluster gets no advice to replace itself. Method: a failed start with the log of one
// or two members, whose first segment is there or not.
import { expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import { REPLACE_MEMBER_HINT } from '../../../src/base/replace-member-hint.js'
import { bootstrapEntries } from '../../../src/core/membership/bootstrap.js'
import { MemoryStorage } from '../../../src/core/raft/memory-storage.js'
import type { Disk } from '../../../src/ports/disk.js'
import { withSingleMemberHint } from '../../../src/server/startup/recovery-hints.js'

function textFor(
  problem: string,
  { members = 1, first = 0 }: { members?: number; first?: number } = {},
) {
  const storage = new MemoryStorage()
  const ids = Array.from({ length: members }, (_, at) => memberId(BigInt(at + 1)))
  storage.append(
    bootstrapEntries(
      ids.map((id) => ({ id, name: `${id}`, peerUrls: [], clientUrls: [], isLearner: false })),
    ),
  )
  const name = `0000000000000000-${String(first).padStart(16, '0')}.wal`
  const disk = {
    list: () => [name],
    stat: () => ({ kind: 'directory' }),
    read: () => new Uint8Array(0),
  } as unknown as Disk
  const place = {
    disk,
    dataDir: 'd',
    walDir: 'd/member/wal',
    name: 'm1',
    initialAdvertisePeerUrls: [],
  }
  const error = new Error(`${problem}; ${REPLACE_MEMBER_HINT}`)
  const cured = withSingleMemberHint(
    error,
    { id: memberId(1n), snapshot: undefined, storage },
    place,
  )
  return cured instanceof Error ? cured.message : ''
}

test('it gets its store back from a log that has every entry', () => {
  const text = textFor('store: a table is damaged')
  expect(text).toMatch(/^store: a table is damaged; the WAL has every entry: move d\/member\/level/)
})

test('without the beginning of the log, or with a damaged end, only a backup helps', () => {
  const backup = 'no other member has the data: restore a backup (etcdutl snapshot restore)'
  expect(textFor('store: a table is damaged', { first: 9 })).toContain(backup)
  expect(textFor('wal: the log ends at entry 1')).toContain(backup)
})

test('one of several is replaced', () => {
  expect(textFor('store: a table is damaged', { members: 2 })).toContain(REPLACE_MEMBER_HINT)
})
