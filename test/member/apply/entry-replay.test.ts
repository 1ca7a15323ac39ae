// Goal: a Raft log is replayed onto a restored state as members applied it, up to the first
// unsupported entry. Method: an in-memory member's state, and the entries that follow it.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { logIndex, requestId } from '../../../src/base/ids.js'
import { EntryReplay } from '../../../src/member/apply/entry-replay.js'
import { sealEncoded } from '../../../src/wire/raft-envelope.js'
import { ConfChange, Entry } from '../../../src/wire/raftpb.js'
import { PutRequest } from '../../../src/wire/rpc.js'
import { type LocalMember, startLocalMember, worksUntil } from '../../api/v3/local-member.js'
import { ManualScheduler } from '../loop-group.js'

let local: LocalMember
let replay: EntryReplay
beforeEach(async () => {
  local = await startLocalMember()
  await worksUntil('the cluster has a version', () => local.member.membership.version !== undefined)
  replay = new EntryReplay({
    state: local.member.state,
    confState: local.member.snapshot().metadata.confState,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    scheduler: new ManualScheduler(),
    passwords: local.passwords,
    log: local.log,
  })
  local.log.lines.length = 0
})
afterEach(() => local.stop())

const behind = (distance: number, entry: Partial<Entry>): Entry =>
  Entry.create({ ...entry, index: logIndex(local.member.appliedIndex + distance) })

test('key and membership changes are applied without logging', async () => {
  const { member } = local
  const header = { ID: requestId(7n), username: '', authRevision: 0 }
  const put = PutRequest.encode({ key: Buffer.from('k'), value: Buffer.from('v') })
  await replay.apply(behind(1, { data: sealEncoded('put', put, header) }))
  expect(member.store.countNow('k', '')).toBe(1)
  const change = ConfChange.encode({ type: 'ConfChangeRemoveNode', nodeId: member.id })
  await replay.apply(behind(2, { type: 'EntryConfChange', data: change }))
  expect(member.membership.members()).toEqual([])
  expect(local.log.lines).toEqual([])
})

test('an unknown entry type fails the replay with a reason', async () => {
  const unknown = behind(1, { type: 'UNKNOWN' })
  await expect(replay.apply(unknown)).rejects.toThrow('(unknown entry type)')
})
