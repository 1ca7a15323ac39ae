// Goal: an unknown kind of entry stops the member with advice, and is not marked as applied;
// entries that only etcd's tests send are harmless. Method: commit such entries on an in-memory
// member.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { term } from '../../../src/base/ids.js'
import { ConfChange, Entry, Message } from '../../../src/wire/raftpb.js'
import { type LocalMember, startLocalMember } from '../../api/v3/local-member.js'
import { until } from '../../suites/interop/support/until.js'

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember()
  await until('the member leads', () => local.member.isLeader)
})
afterEach(() => local.stop())

/** Commits an entry, and returns its index. */
async function commit(entry: Partial<Entry>): Promise<number> {
  const { member } = local
  await new Promise((resolve) => member.linearize(resolve))
  const index = member.lastIndex + 1
  const entries = [Entry.create({ ...entry, term: term(0) })]
  member.inbox.deliver(Message.create({ type: 'MsgProp', from: member.id, to: member.id, entries }))
  await until('the entry is looked at', () => member.appliedIndex >= index)
  return index
}

/** A request with one empty message in the field. */
function requestWith(field: number): Uint8Array {
  const bytes: number[] = []
  let rest = field * 8 + 2
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80)
  return new Uint8Array([8, 1, ...bytes, rest, 0])
}

test('a request from a later version stops the member, and is not marked as applied', async () => {
  const index = await commit({ data: requestWith(1400) })
  expect(local.endings).toEqual([
    expect.stringContaining(
      `cannot apply Raft log entry ${index}: this version does not support it`,
    ),
  ])
  expect(local.endings[0]).toContain('(field 1400 of InternalRaftRequest)')
  expect(local.member.backend.consistentIndex).toBe(index - 1)
})

test('an unknown type of membership change stops the member', async () => {
  const data = ConfChange.encode({ ...ConfChange.create(), type: 'ConfChangeAddNode' })
  // The type is the second field, and 9 is not a valid type.
  const at = data.indexOf(0x10)
  data[at + 1] = 9
  const index = await commit({ type: 'EntryConfChange', data })
  expect(local.endings[0]).toContain(`Raft log entry ${index}`)
  expect(local.endings[0]).toContain('(unknown type of membership change)')
})

test("a request that only etcd's tests send has no effect", async () => {
  await commit({ data: requestWith(9900) })
  expect([local.endings, local.member.isServing]).toEqual([[], true])
})
