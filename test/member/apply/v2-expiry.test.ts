// Goal: an entry that expires many v2 keys waits for several steps, no other entry expires any, and
// all members expire them alike. Method: a real v2 store, and members in this process.
import { expect, test } from 'vitest'
import { requestId } from '../../../src/base/ids.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { hasMoreToExpire } from '../../../src/member/apply/v2-expiry.js'
import { Entry } from '../../../src/wire/raftpb.js'
import { V2Request } from '../../../src/wire/v2-request.js'
import { wrapV2 } from '../../../src/wire/wrapped-v2.js'
import { linesOf, MemberGroup } from '../member-group.js'

const Time = 2n ** 60n
const ID = requestId(1n)
const clock = { wallMs: () => 0 }

test.each(['plain', 'wrapped'])('a %s SYNC is applied in steps', (form) => {
  const v2 = new V2Store()
  for (let at = 0; at < 2500; at++) {
    v2.set({ path: `/1/${at}`, nowMs: 0, value: '', isDirectory: false, expirationNs: Time })
  }
  const step = (Method: string): boolean => {
    const data = V2Request.encode({ ID, Method, Time })
    const entry = Entry.create({ data: form === 'plain' ? data : wrapV2(data, ID) })
    return hasMoreToExpire(v2, entry, clock)
  }
  expect([step('PUT'), v2.index]).toEqual([false, 2500])
  expect([step('SYNC'), step('SYNC'), step('SYNC'), v2.index]).toEqual([true, true, false, 5000])
})

test('directories with equal TTLs expire alike on a member that has loaded a snapshot', async () => {
  const group = await MemberGroup.start(3)
  const expiryMs = 2 ** 40
  const Expiration = BigInt(expiryMs) * 1_000_000n
  const put = (request: Partial<V2Request>) =>
    group.outcome((done) =>
      group.host(0).member.proposeV2(V2Request.create({ Method: 'PUT', ...request }), done),
    )
  for (const Path of ['/1/d/s/t', '/1/d-2', '/1/d/s', '/1/e', '/1/d', '/1/a/b']) {
    await put({ Path: `${Path}/key` })
    await put({ Path, Dir: true, PrevExist: true, Expiration })
  }
  group.host(2).member.snapshotNow()
  await group.settle()
  await group.restart(2)
  const expired = group.hosts.map(({ member }) => {
    const options = { path: '/1', sinceIndex: 0, isRecursive: true, isStream: true }
    const found = member.state.v2.watch({ ...options, onReadable: () => undefined })
    return found.kind === 'watcher' ? found.watcher : expect.unreachable()
  })
  const { index } = group.host(0).member.state.v2
  group.nowMs = expiryMs
  await group.advance(1000)
  for (const [at, host] of group.hosts.entries()) {
    expect(host.member.state.v2.index).toBe(index + 4)
    const keys = [1, 2, 3, 4].map(() => expired[at]?.take()?.node.key)
    expect(keys).toEqual(['/1/a/b', '/1/d-2', '/1/d', '/1/e'])
    // 2.0.0 must not replay that entry after a rollback.
    expect(linesOf(host, 'saved snapshot')).toHaveLength(1)
  }
})
