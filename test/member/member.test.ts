// Goal: a member reports its status, rejects what it cannot accept, and reports what it did.
// Method: in-memory members with a fake clock.

import { describe, expect, test } from 'vitest'
import { idToHex, leaseId, memberId, revision } from '../../src/base/ids.js'
import { MemoryBudget } from '../../src/base/scheduling/memory-budget.js'
import { runAtOnce } from '../../src/base/scheduling/sliced-work.js'
import { CLUSTER_VERSION_PATH, memberAttributesPath } from '../../src/base/v2/paths.js'
import type { MembershipOutcome } from '../../src/member/cluster/membership-service.js'
import type { ProposalOutcome } from '../../src/member/raft/pending-proposals.js'
import { ClusterVersionSetRequest } from '../../src/wire/raft-request.js'
import * as rpc from '../../src/wire/rpc.js'
import { V2Request } from '../../src/wire/v2-request.js'
import { diskError } from '../store/wal/memory-disk.js'
import { linesOf, MemberGroup, observedOf, wordOf } from './member-group.js'
import { withMemory } from './memory-monitor.js'

const grant = (id: bigint, TTL = 5) => rpc.LeaseGrantRequest.encode({ ID: leaseId(id), TTL })
const proposeV2 = async (group: MemberGroup, request: Partial<V2Request>, at = 0) =>
  wordOf(
    await group.outcome<ProposalOutcome>((done) =>
      group.host(at).member.proposeV2(V2Request.create(request), done),
    ),
  )

/**
 * Starts a put on the first member without running any work. The returned list receives its
 * outcome.
 */
function putting(group: MemberGroup, key: string, value = new Uint8Array(0)): string[] {
  const outcomes: string[] = []
  const encoded = rpc.PutRequest.encode({ key: Buffer.from(key), value })
  group.host(0).member.propose('put', encoded, (outcome) => outcomes.push(wordOf(outcome)))
  return outcomes
}

test('a member reports its id, its leader and its indexes', async () => {
  const group = await MemberGroup.start(2)
  const [leader, { member }] = [group.host(0).member, group.host(1)]
  await group.advance(300)
  await group.put(1, 'a')
  const { lastIndex } = leader
  expect(lastIndex).toBeGreaterThan(4)
  expect(member).toMatchObject({
    leaderId: leader.id,
    isLeader: false,
    isLearner: false,
    leaderElectedMs: 0,
    term: 2,
    lastIndex,
    committedIndex: lastIndex,
    appliedIndex: lastIndex,
    currentRevision: 2,
    isServing: true,
    isInstallingSnapshot: false,
    hasNoEtcdMembers: true,
    pendingProposalCount: 0,
    tenants: [],
    auth: { isEnabled: false },
  })
  const header = { clusterId: leader.clusterId, memberId: member.id, raftTerm: 2 }
  expect(member.header(revision(7))).toEqual({ ...header, revision: 7 })
  expect(member.header(undefined)).toEqual({ ...header, revision: 0 })
  expect([member.nowMs(), leader.raftStatus.progress.size]).toEqual([300, 2])
  expect(member.snapshot().metadata).toMatchObject({ index: lastIndex, term: 2 })
  expect(member.counts).toEqual({
    slowApplies: 0,
    slowReads: 0,
    readsFailed: 0,
    leaderChanges: 1,
    proposalsFailed: 0,
    lateHeartbeats: 0,
    expiredLeases: 0,
    deadMembers: 0,
    deadMembersRemoved: 0,
  })
  expect([...member.silenceReport().silences.keys()]).toEqual([leader.id])
  expect(await group.outcome((done) => member.askOthers(done))).toMatchObject([
    { version: { major: 3, minor: 7 }, isOfThisProgram: true },
  ])
  const ids = [member.newLeaseId(), member.newLeaseId()]
  expect(new Set(ids.filter((id) => id > 0n && id < 2n ** 63n)).size).toBe(2)
})

describe('a request is rejected', () => {
  test('while memory is short, if it adds data', async () => {
    const asked: number[] = []
    let isShort = false
    const shouldReject = (bytes: number) => asked.push(bytes) > 0 && isShort
    const group = await MemberGroup.start(1, { ports: withMemory({ shouldReject }) })
    const key = Buffer.from('a')
    const put = rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key }) })
    const deletion = rpc.RequestOp.create({
      requestDeleteRange: rpc.DeleteRangeRequest.create({ key }),
    })
    const all = async () => [
      await group.propose(0, 'put', rpc.PutRequest.encode({ key })),
      await group.propose(0, 'txn', rpc.TxnRequest.encode({ failure: [put] })),
      await group.propose(0, 'leaseGrant', grant(1n)),
      await proposeV2(group, { Method: 'PUT', Path: '/1/a', Val: 'value' }),
      await proposeV2(group, { Method: 'POST', Path: '/1/b' }),
      await group.propose(0, 'deleteRange', rpc.DeleteRangeRequest.encode({ key })),
      await group.propose(0, 'txn', rpc.TxnRequest.encode({ success: [deletion] })),
      await proposeV2(group, { Method: 'DELETE', Path: '/1/a' }),
      await proposeV2(group, { Method: 'PUT', Path: '/2/1' }),
    ]
    expect(await all()).toEqual(Array(9).fill('applied'))
    expect(asked).toEqual([3, 7, 4, 5, 0, 3, 7])
    isShort = true
    expect(await all()).toEqual([
      ...Array(5).fill('TOO_MANY_REQUESTS'),
      ...Array(4).fill('applied'),
    ])
  })

  test('when the pending proposals have used up the memory budget', async () => {
    const memoryBudget = new MemoryBudget(8000)
    const group = await MemberGroup.start(1, { ports: { memoryBudget } })
    const put = rpc.PutRequest.encode({ key: Buffer.from('k'), value: new Uint8Array(1500) })
    const outcomes: string[] = []
    const done = (outcome: ProposalOutcome) => outcomes.push(wordOf(outcome))
    for (let count = 0; count < 3; count++)
      group.host(0).member.propose('put', put, done, undefined, { remoteAddress: 'client:1' })
    await group.settle()
    expect(outcomes).toEqual(['TOO_MANY_REQUESTS', 'applied', 'applied'])
    expect(memoryBudget.bytesOf('proposals')).toBe(0)
  })

  test('as soon as its entry exceeds the size limit by one byte', async () => {
    const sizes: number[] = []
    const onEntryApplied = ({ data }: { data: Uint8Array }) => sizes.push(data.length)
    const group = await MemberGroup.start(1, { ports: { onEntryApplied } })
    const put = (bytes: number) => group.put(0, 'a', { value: new Uint8Array(bytes) })
    await put(9000)
    const most = 9000 + 10_000 - (sizes.at(-1) ?? 0)
    expect([await put(most), await put(most + 1)]).toEqual(['applied', 'REQUEST_TOO_LARGE'])
  })

  test('leases and roles count toward the quota, and the same after a restart', async () => {
    const group = await MemberGroup.start(1, { settings: { quotaBytes: 5000 } })
    const inUse = (): number => group.host(0).member.backend.inUseBytes
    const grant = (id: number) =>
      group.propose(
        0,
        'leaseGrant',
        rpc.LeaseGrantRequest.encode({ ID: leaseId(BigInt(id)), TTL: 600 }),
      )
    const empty = inUse()
    await grant(1)
    expect(inUse()).toBeGreaterThan(empty)
    await group.advance(200)
    await group.propose(0, 'leaseRevoke', rpc.LeaseRevokeRequest.encode({ ID: leaseId(1n) }))
    expect(inUse()).toBe(empty)
    await group.propose(0, 'authRoleAdd', rpc.AuthRoleAddRequest.encode({ name: 'r' }))
    for (const letter of 'ab') {
      const perm = {
        permType: 'READ',
        key: Buffer.alloc(2000, letter),
        rangeEnd: Buffer.alloc(0),
      } as const
      await group.propose(
        0,
        'authRoleGrantPermission',
        rpc.AuthRoleGrantPermissionRequest.encode({ name: 'r', perm }),
      )
    }
    for (let id = 1; id <= 40; id++) await grant(id)
    expect(group.host(0).member.alarms.isActive('NOSPACE')).toBe(true)
    const full = inUse()
    await group.restart(0)
    expect(inUse()).toBe(full)
  })

  test('beyond the quota, which raises the alarm once', async () => {
    const group = await MemberGroup.start(1, { settings: { quotaBytes: 5000 } })
    const { member } = group.host(0)
    const room = 5000 - member.backend.sizeBytes
    expect([member.hasCapacityFor(room - 1), member.hasCapacityFor(room)]).toEqual([true, false])
    expect([await group.put(0, 'a'), member.alarms.isActive('NOSPACE')]).toEqual(['applied', false])
    const value = new Uint8Array(6000)
    for (const key of 'bc') expect(await group.put(0, key, { value })).toBe('NO_SPACE')
    expect(linesOf(group.host(0), 'alarm raised')).toHaveLength(1)
    const disarm = { action: 'DEACTIVATE', memberID: member.id, alarm: 'NOSPACE' } as const
    await group.propose(0, 'alarm', rpc.AlarmRequest.encode(disarm))
    expect((await group.restart(0)).member.alarms.isActive('NOSPACE')).toBe(false)
    await group.put(0, 'd', { value })
    expect((await group.restart(0)).member.alarms.isActive('NOSPACE')).toBe(true)
  })
})

test('without a quorum, requests time out and are counted', async () => {
  const group = await MemberGroup.start(2)
  const { member } = group.host(0)
  group.host(1).isCutOff = true
  const read: unknown[] = []
  member.linearize((failure) => read.push(failure))
  await group.advance(3000)
  expect([read, member.isLeader]).toEqual([['LEADER_CHANGED'], false])
  member.linearize((failure) => read.push(failure))
  const startedMs = group.nowMs
  expect([await group.put(0, 'a', {}, 9000), group.nowMs - startedMs]).toEqual(['TIMEOUT', 7000])
  expect(read).toEqual(['LEADER_CHANGED', 'TIMEOUT'])
  expect(member.counts).toMatchObject({ proposalsFailed: 1, readsFailed: 1, leaderChanges: 1 })
  expect(member.counts.slowReads).toBeGreaterThan(0)
  expect(
    linesOf(group.host(0), 'waiting for ReadIndex response took too long, retrying')[0],
  ).toEqual({
    'retry-timeout': '500ms',
  })
  // A request that timed out is not applied later, but one that waits for a leader is.
  const waiting = group.put(0, 'b', {}, 5000)
  group.host(1).isCutOff = false
  expect([await waiting, member.store.countNow('a', 'z')]).toEqual(['applied', 1])
})

test('a paused leader counts late heartbeats', async () => {
  const group = await MemberGroup.start(2)
  await group.advance(100)
  group.nowMs += 500
  await group.advance(200)
  expect(group.host(0).member.counts.lateHeartbeats).toBe(1)
})

test('the observer gets each request with its outcome', async () => {
  const group = await MemberGroup.start(1)
  const host = group.host(0)
  host.observed.length = 0
  await group.put(0, 'a')
  await group.put(0, 'a', { lease: leaseId(9n) })
  const Path = '/1/a'
  for (const Method of ['PUT', 'DELETE', 'DELETE', 'OTHER'])
    await proposeV2(group, { Method, Path })
  const puts = [
    ['put', true, 0],
    ['put', false, 0],
  ]
  expect([observedOf(host, 'appliedV3'), observedOf(host, 'proposalEnded')]).toEqual([puts, puts])
  expect(observedOf(host, 'appliedV2').map((given) => given.join(' '))).toEqual([
    ...['PUT true 0', 'DELETE true 0', 'DELETE false 0', 'OTHER false 0'],
  ])
  host.observed.length = 0
  const ended = host.member.beginWork('hash')
  group.nowMs += 50
  ended()
  host.member.readEnded('range', false, 20, { key: 'a' })
  const reply = { header: undefined, kvs: [], more: false, count: 0 }
  host.member.rangeServed(rpc.RangeRequest.create(), { key: 'a' }, 10, { reply, revision: 1 })
  expect(host.observed).toEqual([
    ['worked', 'hash', 50],
    ['readEnded', 'range', false, 30],
    ['rangeServed', 40],
  ])
})

test('a tracer sees the steps of a write and of a read', async () => {
  const steps: string[] = []
  const around =
    <Outcome>(name: string, done: (outcome: Outcome) => void) =>
    (outcome: Outcome) => {
      steps.push(name)
      done(outcome)
    }
  const group = await MemberGroup.start(1, {
    ports: {
      tracer: {
        proposed: (_id, done) => around('answered', done),
        writing: () => () => steps.push('written'),
        applying: () => steps.push('applying'),
        reading: (done) => around('read', done),
      },
    },
  })
  steps.length = 0
  await group.put(0, 'a')
  await group.outcome((done) => group.host(0).member.linearize(done))
  expect(steps).toEqual(['written', 'applying', 'answered', 'read'])
})

describe('a member stops', () => {
  test('once when its WAL cannot be written, and accepts nothing more', async () => {
    const group = await MemberGroup.start(1)
    const { disk, endings, member } = group.host(0)
    disk.failure = diskError('IO', 'wal')
    expect([await group.put(0, 'a'), await group.put(0, 'b')]).toEqual(['waiting', 'STOPPED'])
    await group.advance(200)
    expect([endings, member.isServing]).toEqual([
      ['failed: failed to save Raft hard state and entries'],
      false,
    ])
  })

  test('when its backend cannot be written', async () => {
    const group = await MemberGroup.start(1)
    group.host(0).engines.failsNextWrite = true
    await group.put(0, 'a')
    await group.advance(100)
    expect(group.host(0).endings).toEqual(['failed: failed to write the backend'])
  })

  test('when the cluster goes to a version above its own', async () => {
    const group = await MemberGroup.start(1)
    await group.propose(0, 'clusterVersionSet', ClusterVersionSetRequest.encode({ ver: '3.99.0' }))
    expect(group.host(0).endings).toEqual([expect.stringMatching(/^failed: invalid downgrade/)])
  })

  test('when it is removed, and the others drop it as a peer', async () => {
    const group = await MemberGroup.start(3)
    const [leader, gone] = [group.host(0), group.host(2)]
    const { id } = leader.member
    const removal = await group.outcome<MembershipOutcome>((done) =>
      leader.member.members.remove(id, done),
    )
    expect([wordOf(removal), leader.member.isLearner]).toEqual(['changed', false])
    const removed = ['removed: the member has been permanently removed from the cluster']
    expect([leader.endings, gone.endings]).toEqual([removed, []])
    expect([...gone.peers.keys()]).toEqual([group.host(1).member.id])
    expect(
      [id, gone.member.id].map((one) => [gone.events.isRemoved(one), gone.events.isMember(one)]),
    ).toEqual([
      [true, false],
      [false, true],
    ])
    gone.events.removedFromCluster()
    expect(gone.endings).toEqual(removed)
  })
})

test('the transport follows added and updated members, except the member itself', async () => {
  const group = await MemberGroup.start(1)
  const { member, peers } = group.host(0)
  const change = (begin: (done: (outcome: MembershipOutcome) => void) => void) =>
    group.outcome(begin)
  const learner = member.members.newMember(['http://z:1', 'http://y:1'], true)
  await change((done) => member.members.add(learner, done))
  expect([[...peers], member.hasNoEtcdMembers]).toEqual([
    [[learner.id, ['http://y:1', 'http://z:1']]],
    false,
  ])
  await change((done) => member.members.update(learner.id, ['http://x:1'], done))
  await change((done) => member.members.update(member.id, ['http://w:1'], done))
  expect([...peers]).toEqual([[learner.id, ['http://x:1']]])
  expect(member.membership.member(learner.id)?.isLearner).toBe(true)
  const unknown = await change((done) => member.members.update(memberId(7n), ['http://v:1'], done))
  expect(wordOf(unknown)).toBe('MEMBER_NOT_FOUND')
  member.snapshotNow()
  await group.settle()
  expect([...(await group.restart(0)).peers]).toEqual([[learner.id, ['http://x:1']]])
})

test('versions and attributes in v2 entries are applied, unless they are malformed', async () => {
  const group = await MemberGroup.start(1)
  const host = group.host(0)
  const { membership, id, clusterId } = host.member
  const own = { 'cluster-id': idToHex(clusterId), 'local-member-id': idToHex(id) }
  expect(linesOf(host, 'setting up initial cluster version using v3 API')).toEqual([
    { 'cluster-version': '3.7' },
  ])
  expect(linesOf(host, 'set initial cluster version')).toEqual([
    { ...own, 'cluster-version': '3.7' },
  ])
  for (const Val of ['nonsense', '3.7.0', '3.6.0'])
    await proposeV2(group, { Method: 'PUT', Path: CLUSTER_VERSION_PATH, Val })
  expect(linesOf(host, 'updated cluster version')).toEqual([{ ...own, from: '3.7', to: '3.6' }])
  expect(linesOf(host, 'enabled capabilities for version')).toHaveLength(2)
  expect(linesOf(host, 'The server is ready to downgrade')).toEqual([])
  for (const Val of ['{"name":"new"}', 'nonsense'])
    await proposeV2(group, { Method: 'PUT', Path: memberAttributesPath(id), Val })
  expect([membership.member(id)?.name, host.endings]).toEqual(['new', []])
  await group.advance(4000)
  expect(membership.version?.minor).toBe(7)
  // Replay after a restart does not trigger the downgrade again.
  const lowered = 'Cluster version downgrade detected, forcing snapshot'
  expect([linesOf(host, lowered).length, linesOf(await group.restart(0), lowered).length]).toEqual([
    1, 0,
  ])
})

test('a compaction frees rows with pauses, and is reported once it is on disk', async () => {
  const group = await MemberGroup.start(1, { settings: { compactionBatchLimit: 2 } })
  const host = group.host(0)
  const { member } = host
  for (const key of 'aabb') await group.put(0, key)
  const at = member.currentRevision
  const compaction = rpc.CompactionRequest.encode({ revision: at })
  await group.propose(0, 'compaction', compaction)
  await group.outcome<void>((done) => member.whenCompacted(at, done), 1000)
  expect([group.nowMs, member.backend.isDirty]).toEqual([300, false])
  expect(observedOf(host, 'compactionPaused')).toEqual([
    [0, 1],
    [0, 1],
    [0, 0],
  ])
  expect(observedOf(host, 'compactionFinished')).toEqual([[200]])
  const hash = member.store.compactionHashes()[0]?.hash
  expect(linesOf(host, 'finished scheduled compaction')).toMatchObject([
    { 'compact-revision': at, took: '200ms', hash },
  ])
  expect(await group.outcome<void>((done) => member.whenCompacted(at, done))).toBeUndefined()
  expect(await group.propose(0, 'compaction', compaction)).toBe('COMPACTED')
  expect(linesOf(host, 'compact tree index')).toEqual([{ revision: at }])
  await group.outcome((done) => member.defragment(done))
  expect(observedOf(host, 'worked')).toEqual([['defragmentation', 0]])
})

test('a compaction that a stop interrupted resumes after the restart', async () => {
  const group = await MemberGroup.start(1)
  for (const key of 'aa') await group.put(0, key)
  await group.propose(0, 'compaction', rpc.CompactionRequest.encode({ revision: revision(3) }))
  const { member } = await group.restart(0)
  expect(member.store.finishedCompactRevision).toBe(-1)
  await group.advance(100)
  expect(member.store.finishedCompactRevision).toBe(3)
})

describe('a lease', () => {
  const id = leaseId(1n)

  test('is renewed through any member, and its keys are deleted when it expires', async () => {
    const group = await MemberGroup.start(2)
    const [leader, { member }] = [group.host(0).member, group.host(1)]
    await group.propose(1, 'leaseGrant', grant(id, 2))
    await group.put(1, 'a', { lease: id })
    await group.advance(1500)
    const renewal = () => group.outcome((done) => member.renewLease(id, done))
    expect([await renewal(), runAtOnce(member.leaseIds())]).toEqual([
      { kind: 'renewed', ttlSeconds: 2 },
      [id],
    ])
    await group.advance(1500)
    expect(member.store.liveKeyCount).toBe(1)
    await group.advance(1100)
    expect([member.store.liveKeyCount, runAtOnce(member.leaseIds())]).toEqual([0, []])
    expect([leader.counts.expiredLeases, member.counts.expiredLeases]).toEqual([1, 0])
    expect(await renewal()).toEqual({ kind: 'failed', code: 'LEASE_NOT_FOUND' })
    expect(runAtOnce((await group.restart(1)).member.leaseIds())).toEqual([])
  })

  test('gets its full TTL from the next leader', async () => {
    const group = await MemberGroup.start(2)
    const [old, next] = [group.host(0).member, group.host(1).member]
    await group.propose(0, 'leaseGrant', grant(id))
    await group.advance(2000)
    expect(await group.outcome((done) => old.moveLeader(next.id, done))).toBeUndefined()
    expect([old.state.lessor.isPrimary, next.state.lessor.isPrimary]).toEqual([false, true])
    const left = await group.outcome((done) => old.leaseTimeToLive(id, false, done))
    expect(left).toMatchObject({ kind: 'found', ttlSeconds: 6 })
    const own = { 'local-member-id': idToHex(old.id) }
    expect(linesOf(group.host(0), 'leadership transfer starting')).toEqual([
      {
        ...own,
        'current-leader-member-id': idToHex(old.id),
        'transferee-member-id': idToHex(next.id),
      },
    ])
    expect(linesOf(group.host(0), 'leadership transfer finished')).toEqual([
      {
        ...own,
        'old-leader-member-id': idToHex(old.id),
        'new-leader-member-id': idToHex(next.id),
        took: '0s',
      },
    ])
    expect(await group.outcome((done) => old.moveLeader(next.id, done))).toBe('NOT_LEADER')
  })

  test('expires with authentication enabled, and users survive a restart', async () => {
    const seen: string[] = []
    const note = (what: string) => () => void seen.push(what)
    const authObserver = {
      authenticated: note('token'),
      userChanged: note('user'),
      enabled: note('on'),
      disabled: note('off'),
    }
    const group = await MemberGroup.start(1, { ports: { authObserver } })
    await group.propose(0, 'leaseGrant', grant(id, 2))
    await group.put(0, 'a', { lease: id })
    for (const name of ['root', 'gone']) {
      await group.propose(
        0,
        'authUserAdd',
        rpc.AuthUserAddRequest.encode({ name, options: { noPassword: true } }),
      )
    }
    await group.propose(0, 'authUserDelete', rpc.AuthUserDeleteRequest.encode({ name: 'gone' }))
    await group.propose(
      0,
      'authUserGrantRole',
      rpc.AuthUserGrantRoleRequest.encode({ user: 'root', role: 'root' }),
    )
    expect(await group.propose(0, 'authEnable', new Uint8Array(0))).toBe('applied')
    const { member } = await group.restart(0)
    expect([seen, member.auth.isEnabled]).toEqual([['user', 'on'], true])
    const put = {
      operation: 'put',
      request: rpc.PutRequest.create({ key: Buffer.from('a') }),
    } as const
    const refusalOf = (username: string) =>
      member.authorize({ username, authRevision: member.auth.revision }, put)
    expect(['root', 'gone'].map(refusalOf)).toEqual([undefined, 'PERMISSION_DENIED'])
    await group.advance(4000)
    expect(member.store.liveKeyCount).toBe(0)
  })
})

test('a transfer to an unreachable member times out', async () => {
  const group = await MemberGroup.start(3)
  const { member } = group.host(0)
  group.host(2).isCutOff = true
  const outcome = await group.outcome(
    (done) => member.moveLeader(group.host(2).member.id, done, 500),
    900,
  )
  expect([outcome, group.nowMs]).toEqual(['TIMEOUT_LEADER_TRANSFER', 500])
})

test('a stopping leader transfers leadership, and completes its pending requests', async () => {
  const group = await MemberGroup.start(3)
  const { member } = group.host(0)
  const put = putting(group, 'a')
  expect(await group.outcome<void>((done) => member.life.stop(done), 3000)).toBeUndefined()
  expect([put, group.nowMs, member.isLeader, member.isServing]).toEqual([
    ['applied'],
    100,
    false,
    false,
  ])
  expect(await group.put(1, 'b')).toBe('applied')
})
