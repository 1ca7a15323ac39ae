// Goal: operator actions are applied, acknowledged, and logged in etcd's words. Method: a single
// in-memory member.
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { ErrorCode } from '../../src/base/errors.js'
import { idToHex, leaseId, memberId } from '../../src/base/ids.js'
import { memberAttributesPath } from '../../src/base/v2/paths.js'
import type { ProposalDone } from '../../src/member/admission/proposal-admission.js'
import type { MembershipDone } from '../../src/member/cluster/membership-service.js'
import type { LeadershipDone } from '../../src/member/raft/leadership.js'
import type { ProposalOutcome } from '../../src/member/raft/pending-proposals.js'
import type { Operation } from '../../src/wire/raft-envelope.js'
import { CompactionRequest, LeaseGrantRequest, PutRequest } from '../../src/wire/rpc.js'
import { type LocalMember, startLocalMember, worksUntil } from '../api/v3/local-member.js'

let local: LocalMember
beforeEach(async () => {
  local = await startLocalMember({ warningApplyMs: Number.POSITIVE_INFINITY })
  await worksUntil('the cluster has a version', () => local.member.membership.version !== undefined)
  local.log.lines.length = 0
})
afterEach(() => local.stop())

const outcomeOf = <Outcome>(begin: (done: (outcome: Outcome) => void) => void): Promise<Outcome> =>
  new Promise(begin)
const proposed = (operation: Operation, encoded: Uint8Array): Promise<ProposalOutcome> =>
  outcomeOf((done) => local.member.propose(operation, encoded, done))
/** The log lines other than Raft's own. */
const lines = () =>
  local.log.lines
    .filter(({ fields }) => fields.logger !== 'raft')
    .map(({ message, fields }) => [message, fields])

test('a learner is added, updated and removed', async () => {
  const { id: self, clusterId, members } = local.member
  const changed = async (begin: (done: MembershipDone) => void): Promise<string> => {
    const outcome = await outcomeOf(begin)
    return outcome.kind === 'failed' ? outcome.code : outcome.kind
  }
  const learner = members.newMember(['http://m1:2380'], true)
  const another = members.newMember(['http://m2:2380'], true)
  const { id } = learner
  expect([
    await changed((done) => members.add(learner, done)),
    await changed((done) => members.add(another, done)),
    await changed((done) => members.update(id, ['http://m3:2380'], done)),
    await changed((done) => members.remove(id, done)),
    await changed((done) => members.remove(id, done)),
  ]).toEqual(['changed', 'TOO_MANY_LEARNERS', 'changed', 'changed', 'MEMBER_NOT_FOUND'])
  const own = { 'cluster-id': idToHex(clusterId), 'local-member-id': idToHex(self) }
  const applied = (type: string) => [
    'applied a configuration change through raft',
    {
      'local-member-id': idToHex(self),
      'raft-conf-change': type,
      'raft-conf-change-node-id': idToHex(id),
    },
  ]
  const refused = (error: string) => ['Validation on configuration change failed', { error }]
  expect(lines()).toEqual([
    applied('ConfChangeAddLearnerNode'),
    [
      'added member',
      {
        ...own,
        'added-peer-id': idToHex(id),
        'added-peer-peer-urls': ['http://m1:2380'],
        'added-peer-is-learner': true,
      },
    ],
    refused('membership: too many learner members in cluster'),
    applied('ConfChangeUpdateNode'),
    [
      'updated member',
      {
        ...own,
        'updated-remote-peer-id': idToHex(id),
        'updated-remote-peer-urls': ['http://m3:2380'],
      },
    ],
    applied('ConfChangeRemoveNode'),
    [
      'removed member',
      {
        ...own,
        'removed-remote-peer-id': idToHex(id),
        'removed-remote-peer-urls': ['http://m3:2380'],
        'removed-remote-peer-is-learner': true,
      },
    ],
    refused('membership: ID removed'),
  ])
})

test('member attributes and the ConfState are stored in the backend', async () => {
  const { member } = local
  const path = memberAttributesPath(member.id)
  const attributes = JSON.stringify({ name: 'm0', clientURLs: ['http://m0:2379'] })
  await outcomeOf((done: ProposalDone) => member.publish(attributes, path, done))
  expect(member.membership.member(member.id)).toMatchObject({
    name: 'm0',
    clientUrls: ['http://m0:2379'],
  })
  const learner = member.members.newMember(['http://m1:2380'], true)
  await outcomeOf((done: MembershipDone) => member.members.add(learner, done))
  const row = Buffer.from(member.backend.rows.getMeta('confState') ?? '').toString()
  expect(row).toContain(`"voters":[${member.id}]`)
  expect(row).toContain(`"learners":[${learner.id}]`)
})

test('only a caught-up learner is promoted, and failures are counted', async () => {
  const { id: self, members } = local.member
  const learner = members.newMember(['http://m1:2380'], true)
  await outcomeOf((done: MembershipDone) => members.add(learner, done))
  const codes: unknown[] = []
  for (const id of [learner.id, self, memberId(7n), memberId(7n)])
    codes.push(await outcomeOf((done: MembershipDone) => members.promote(id, done)))
  expect(codes).toEqual(
    ['LEARNER_NOT_READY', 'MEMBER_NOT_LEARNER', 'MEMBER_NOT_FOUND', 'MEMBER_NOT_FOUND'].map(
      (code) => ({ kind: 'failed', code }),
    ),
  )
  const failures = { LEARNER_NOT_READY: 1, MEMBER_NOT_LEARNER: 1, MEMBER_NOT_FOUND: 2 }
  expect(members.promotions).toEqual({
    successes: 0,
    failures: new Map(Object.entries(failures)),
  })
  const known = members.newMember(['http://m0:2380'], true)
  expect(members.refusalToAdd(known)).toBe('PEER_URL_EXISTS')
  expect(members.refusalToAdd(members.newMember(['http://m2:2380'], true))).toBe(
    'TOO_MANY_LEARNERS',
  )
  expect(members.refusalToAdd(members.newMember(['http://m2:2380'], false))).toBeUndefined()
})

test('the cluster is downgraded by one version and upgraded again', async () => {
  const { downgrades, membership } = local.member
  const answer = (begin: (done: (code: ErrorCode | undefined) => void) => void) => outcomeOf(begin)
  const valid: unknown[] = []
  for (const target of ['x', '3.5', '3.6', '3.6.2'])
    valid.push(await answer((done) => downgrades.validate(target, done)))
  const [format, wrong] = ['WRONG_DOWNGRADE_VERSION_FORMAT', 'INVALID_DOWNGRADE_TARGET']
  expect(valid).toEqual([format, wrong, undefined, undefined])
  expect(await answer((done) => downgrades.cancel(done))).toBe('NO_INFLIGHT_DOWNGRADE')
  expect(await answer((done) => downgrades.enable('3.5', done))).toBe(wrong)
  expect(lines()).toEqual([['reject downgrade request', { target: '3.5', reason: wrong }]])
  local.log.lines.length = 0
  expect(await answer((done) => downgrades.enable('3.6', done))).toBeUndefined()
  await worksUntil('it is down', () => membership.version?.minor === 6)
  expect(await answer((done) => downgrades.cancel(done))).toBeUndefined()
  await worksUntil('it is up', () => membership.version?.minor === 7)
  const { clusterId, id } = local.member
  const own = { 'cluster-id': idToHex(clusterId), 'local-member-id': idToHex(id) }
  const moved = (from: string, to: string) => [
    ['updating cluster version using v3 API', { from, to }],
    ['updated cluster version', { ...own, from, to }],
    ['enabled capabilities for version', { 'cluster-version': to }],
  ]
  const isOfSnapshot = /snapshot$|Raft logs$/
  expect(lines().filter(([message]) => !isOfSnapshot.test(String(message)))).toEqual([
    ...moved('3.7', '3.6'),
    [
      'The server is ready to downgrade',
      { 'target-version': '3.6.0', 'server-version': expect.stringMatching(/^3\.7/) },
    ],
    ...moved('3.6', '3.7'),
  ])
  // An older etcd that joins must not read the earlier entries.
  const messages = lines().map(([message]) => message)
  expect(messages).toContain('Cluster version downgrade detected, forcing snapshot')
  await worksUntil('a snapshot stands for the log', () =>
    lines().some(([message]) => message === 'saved snapshot'),
  )
})

test('a lease reports its TTL and its keys', async () => {
  const { member } = local
  const id = leaseId(7n)
  await proposed('leaseGrant', LeaseGrantRequest.encode({ ID: id, TTL: 60 }))
  await proposed('put', PutRequest.encode({ key: Buffer.from('k'), lease: id }))
  const asked = (lease = id, withKeys = true) =>
    outcomeOf((done) => member.leaseTimeToLive(lease, withKeys, done))
  const live = { kind: 'found', ttlSeconds: 60, grantedTtlSeconds: 60 }
  expect(await asked()).toEqual({ ...live, keys: ['k'] })
  expect(await asked(id, false)).toEqual({ ...live, keys: [] })
  expect(await asked(leaseId(8n))).toEqual({ kind: 'failed', code: 'LEASE_NOT_FOUND' })
})

test('the store is compacted and defragmented', async () => {
  const { member } = local
  for (let at = 0; at < 5; at++)
    await proposed('put', PutRequest.encode({ key: Buffer.from('k'), value: Buffer.alloc(1000) }))
  const at = member.currentRevision
  await proposed('compaction', CompactionRequest.encode({ revision: at, physical: true }))
  await outcomeOf<void>((done) => member.whenCompacted(at, done))
  const ended = outcomeOf<Error | undefined>((done) => member.defragment(done))
  expect(member.isDefragmenting).toBe(true)
  expect([await ended, member.isDefragmenting]).toEqual([undefined, false])
  expect(lines().map(([message]) => message)).toEqual([
    ...['compact tree index', 'finished scheduled compaction'],
    ...['defragmenting', 'finished defragmenting directory'],
  ])
})

test('leadership cannot be transferred without another voter', async () => {
  const { member } = local
  const learner = member.members.newMember(['http://m1:2380'], true)
  await outcomeOf((done: MembershipDone) => member.members.add(learner, done))
  const moved: unknown[] = []
  for (const id of [member.id, learner.id, memberId(7n)])
    moved.push(await outcomeOf((done: LeadershipDone) => member.moveLeader(id, done)))
  expect(moved).toEqual([undefined, 'BAD_LEADER_TRANSFEREE', 'BAD_LEADER_TRANSFEREE'])
  expect(member.isLeader).toBe(true)
})

test('a stopped member rejects every request', async () => {
  const { member } = local
  await local.stop()
  const { members } = member
  const learner = members.newMember(['http://m1:2380'], true)
  const stopped = { kind: 'failed', code: 'STOPPED' }
  expect([
    await outcomeOf((done) => member.linearize(done)),
    await proposed('put', PutRequest.encode({ key: Buffer.from('k') })),
    await outcomeOf((done: ProposalDone) => member.publish('{}', '/0/members', done)),
    await outcomeOf((done: MembershipDone) => members.add(learner, done)),
  ]).toEqual(['STOPPED', stopped, stopped, stopped])
})

test('NOSPACE is raised once, and an oversized request is rejected', async () => {
  const { member } = local
  member.raiseNoSpace()
  member.raiseNoSpace()
  await worksUntil('the alarm is raised', () => member.alarms.isActive('NOSPACE'))
  expect(lines()).toEqual([['alarm raised', { alarm: 'NOSPACE', from: idToHex(member.id) }]])
  const large = PutRequest.encode({ key: Buffer.from('k'), value: Buffer.alloc(2_000_000) })
  expect(await proposed('put', large)).toEqual({ kind: 'failed', code: 'REQUEST_TOO_LARGE' })
})
