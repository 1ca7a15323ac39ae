// Goal: membership changes are validated, and the v2 store and backend rows stay consistent with
// memory. Method: apply ConfChanges one at a time.
import { describe, expect, test } from 'vitest'
import { clusterId, type MemberId, memberId } from '../../../src/base/ids.js'
import { bootstrapEntries } from '../../../src/core/membership/bootstrap.js'
import {
  type ClusterMember,
  encodeAddContext,
  encodeMember,
  encodePromoteContext,
} from '../../../src/core/membership/cluster-member.js'
import {
  Membership,
  membershipErrors,
  type Verdict,
} from '../../../src/core/membership/membership.js'
import { putMember, readMembershipRows } from '../../../src/core/membership/membership-rows.js'
import { readMembershipTree, saveNewMember } from '../../../src/core/membership/membership-tree.js'
import type {
  MembershipBucket,
  MembershipRowSource,
  MembershipRows,
} from '../../../src/core/membership/sinks.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { ConfChange } from '../../../src/wire/raftpb.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

type RowBucket = MembershipBucket | 'meta'

class Rows implements MembershipRows, MembershipRowSource {
  readonly #buckets: Record<RowBucket, Map<string, Uint8Array>> = {
    members: new Map(),
    members_removed: new Map(),
    cluster: new Map(),
    meta: new Map(),
  }
  put(bucket: RowBucket, key: string, value: Uint8Array): void {
    this.#buckets[bucket].set(key, value)
  }
  delete(bucket: RowBucket, key: string): void {
    this.#buckets[bucket].delete(key)
  }
  rows(bucket: MembershipBucket): Iterable<readonly [string, Uint8Array]> {
    return this.#buckets[bucket]
  }
  text(bucket: RowBucket): Record<string, string> {
    const entries = [...this.#buckets[bucket]]
    return Object.fromEntries(entries.map(([key, value]) => [key, new TextDecoder().decode(value)]))
  }
}

/** An id that does not fit a double. */
const A = memberId(0xc9f751f0b0b4fa5an)
const B = memberId(2n)
const C = memberId(3n)
const member = (id: MemberId, more: Partial<ClusterMember> = {}): ClusterMember => ({
  id,
  peerUrls: [`http://host-${id}:2380`],
  isLearner: false,
  name: '',
  clientUrls: [],
  ...more,
})

const change = (type: ConfChange['type'], nodeId: MemberId, context: string): ConfChange =>
  ConfChange.create({ id: 7n, type, nodeId, context: bytes(context) })
const add = (added: ClusterMember): ConfChange =>
  change(
    added.isLearner ? 'ConfChangeAddLearnerNode' : 'ConfChangeAddNode',
    added.id,
    encodeAddContext(added),
  )
const promote = (id: MemberId): ConfChange =>
  change('ConfChangeAddNode', id, encodePromoteContext(id))
const remove = (id: MemberId): ConfChange => change('ConfChangeRemoveNode', id, '')
const update = (updated: ClusterMember): ConfChange =>
  change('ConfChangeUpdateNode', updated.id, encodeMember(updated))

function setUp() {
  const sinks = { tree: new V2Store(), rows: new Rows() }
  const membership = new Membership({ clusterId: clusterId(9n) })
  const apply = (confChange: ConfChange): void => {
    const verdict = membership.validate(confChange)
    if (verdict.kind !== 'valid') throw new Error(JSON.stringify(verdict))
    membership.apply(verdict.change, sinks)
  }
  apply(add(member(A)))
  apply(add(member(B, { isLearner: true })))
  const errorOf = (confChange: ConfChange): string => {
    const verdict: Verdict = membership.validate(confChange)
    if (verdict.kind === 'refused') return membershipErrors[verdict.error].text
    return verdict.kind === 'unreadable' ? verdict.reason : 'valid'
  }
  return { ...sinks, membership, apply, errorOf, sinks }
}

/** Asserts that the v2 store and the backend rows match memory. */
function expectInStep({ membership, tree, rows }: ReturnType<typeof setUp>): void {
  const { version } = membership
  const stored = { members: membership.members(), removed: membership.removedIds(), version }
  const fromTree = readMembershipTree(tree)
  const fromRows = readMembershipRows(rows)
  for (const read of [fromTree, fromRows]) {
    if (read.kind !== 'read') throw new Error(read.reason)
    const restored = new Membership({ clusterId: clusterId(9n), stored: read.stored })
    expect(restored.members()).toEqual(stored.members)
    expect(restored.removedIds()).toEqual(stored.removed)
    expect(restored.version).toEqual(version)
  }
}

describe("a change is rejected with etcd's error text", () => {
  test('when the member exists, was removed, or is unknown', () => {
    const { apply, errorOf } = setUp()
    apply(add(member(C)))
    apply(remove(C))
    expect(errorOf(add(member(A)))).toBe('membership: ID exists')
    expect(errorOf(add(member(C)))).toBe('membership: ID removed')
    expect(errorOf(remove(C))).toBe('membership: ID removed')
    expect(errorOf(remove(memberId(99n)))).toBe('membership: ID not found')
    expect(errorOf(update(member(memberId(99n))))).toBe('membership: ID not found')
    expect(errorOf(promote(memberId(99n)))).toBe('membership: ID not found')
  })

  test("when the proposer's limit of learners is reached, whatever this member's is", () => {
    const { errorOf } = setUp()
    const learner = member(C, { isLearner: true })
    const addWith = (limit?: number): string =>
      errorOf(change('ConfChangeAddLearnerNode', C, encodeAddContext(learner, limit)))
    const tooMany = 'membership: too many learner members in cluster'
    expect([addWith(2), addWith(1), addWith()]).toEqual(['valid', tooMany, tooMany])
    const generous = new Membership({ clusterId: clusterId(9n), learnersMax: 5 })
    const forbidden = change('ConfChangeAddLearnerNode', C, encodeAddContext(learner, 0))
    expect(generous.validate(forbidden)).toEqual({ kind: 'refused', error: 'TOO_MANY_LEARNERS' })
  })

  test('on replay too, even if a later entry admitted the same id', () => {
    const members = [member(A), member(B, { isLearner: true })]
    const stored = { members, removed: [], version: undefined }
    const replaying = new Membership({ clusterId: clusterId(9n), stored, rowIds: [A, C] })
    const context = encodeAddContext(member(C, { isLearner: true }), 1)
    expect(
      replaying.validate(change('ConfChangeAddLearnerNode', C, context), { isReplayed: true }),
    ).toEqual({ kind: 'refused', error: 'TOO_MANY_LEARNERS' })
  })

  test('when a peer URL belongs to another member', () => {
    const { errorOf } = setUp()
    const { peerUrls } = member(B)
    expect(errorOf(add(member(C, { peerUrls })))).toBe('membership: peerURL exists')
    expect(errorOf(update(member(A, { peerUrls })))).toBe('membership: peerURL exists')
    expect(errorOf(update(member(B, { peerUrls })))).toBe('valid')
  })

  test('when it promotes a voter or adds one learner too many', () => {
    const { errorOf } = setUp()
    expect(errorOf(promote(A))).toBe('membership: can only promote a learner member')
    expect(errorOf(promote(B))).toBe('valid')
    expect(errorOf(add(member(C, { isLearner: true })))).toBe(
      'membership: too many learner members in cluster',
    )
  })

  test('when its context is malformed or has a different member id', () => {
    const { errorOf } = setUp()
    expect(errorOf(change('ConfChangeAddNode', C, '{'))).toBe(
      'failed to unmarshal confChangeContext',
    )
    expect(errorOf(change('ConfChangeUpdateNode', A, '[]'))).toBe('failed to unmarshal member')
    expect(errorOf(change('ConfChangeAddNode', C, encodeMember(member(memberId(4n)))))).toBe(
      'got different member ID',
    )
    expect(errorOf(change('ConfChangeUpdateNode', A, encodeMember(member(B))))).toBe(
      'got different member ID',
    )
    expect(errorOf(change('UNKNOWN', A, ''))).toBe('unknown ConfChange type')
  })
})

describe('the v2 store and backend rows', () => {
  test('follow every change', () => {
    const all = setUp()
    const { membership, apply, sinks, rows, tree } = all
    expectInStep(all)
    apply(promote(B))
    expect(membership.votingMemberIds()).toEqual([B, A])
    expectInStep(all)
    apply(update(member(B, { peerUrls: ['http://elsewhere:2380'] })))
    expect(
      membership.setAttributes(A, { name: 'n<1>', clientUrls: ['http://c:2379'] }, sinks),
    ).toBe('updated')
    membership.setVersion({ major: 3, minor: 5, patch: 0, preRelease: '' }, sinks)
    expectInStep(all)
    apply(remove(B))
    expectInStep(all)
    expect(rows.text('members')).toEqual({
      c9f751f0b0b4fa5a:
        '{"id":14553190815069698650,"peerURLs":["http://host-14553190815069698650:2380"],' +
        '"name":"n\\u003c1\\u003e","clientURLs":["http://c:2379"]}',
    })
    expect(rows.text('members_removed')).toEqual({ '2': 'removed' })
    expect(rows.text('cluster')).toEqual({ clusterVersion: '3.5.0' })
    // etcd records the storage version from 3.6 on.
    expect(rows.text('meta')).toEqual({})
    membership.setVersion({ major: 3, minor: 7, patch: 0, preRelease: '' }, { rows })
    expect(rows.text('meta')).toEqual({ storageVersion: '3.7.0' })
    membership.setVersion({ major: 3, minor: 5, patch: 0, preRelease: '' }, { rows })
    expect(rows.text('meta')).toEqual({})
    // Two adds, promote, update, attributes, version, and a removal that takes two changes.
    expect(tree.index).toBe(8)
  })

  test('an update changes peer URLs only: it makes neither a voter nor a learner', () => {
    const all = setUp()
    all.apply(update(member(B, { peerUrls: ['http://elsewhere:2380'] })))
    all.apply(update(member(A, { isLearner: true })))
    expect(all.membership.confState()).toEqual({ voters: [A], learners: [B] })
    expect(all.membership.member(B)?.peerUrls).toEqual(['http://elsewhere:2380'])
    expectInStep(all)
  })

  test('learner and peer URLs are in raftAttributes', () => {
    const { tree } = setUp()
    const path = '/0/members/2/raftAttributes'
    const got = tree.get({ path, nowMs: 0, isRecursive: false, isSorted: false })
    expect(got.kind === 'event' && got.event.node.value).toBe(
      '{"peerURLs":["http://host-2:2380"],"isLearner":true}',
    )
  })

  test('match memory after changes of members, version and downgrade', () => {
    const { membership, apply, tree, rows, sinks } = setUp()
    apply(add(member(C)))
    membership.setAttributes(C, { name: 'c', clientUrls: ['http://c:2379'] }, sinks)
    apply(remove(B))
    membership.setVersion({ major: 3, minor: 5, patch: 0, preRelease: '' }, sinks)
    membership.setDowngrade({ targetVersion: '3.4.0', isEnabled: true }, sinks)
    expectInStep({ ...setUp(), membership, tree, rows })
    const read = readMembershipRows(rows)
    expect(read.kind === 'read' && read.downgrade).toEqual(membership.downgrade)
    expect(rows.text('cluster').downgrade).toBe('{"target-version":"3.4.0","enabled":true}')
  })

  test('drop members that exist only in the backend, once changes are written to it', () => {
    const rows = new Rows()
    for (const id of [A, B]) putMember(rows, member(id))
    const stored = { members: [member(A)], removed: [], version: undefined }
    const membership = new Membership({ clusterId: clusterId(1n), stored, rowIds: [A, B] })
    const tree = new V2Store()
    saveNewMember(tree, member(A))
    const attributes = { name: 'a', clientUrls: [] }
    membership.setAttributes(A, attributes, { tree })
    expect(Object.keys(rows.text('members'))).toHaveLength(2)
    // A member that was added after the rows were read is kept.
    membership.apply({ kind: 'add', member: member(C) }, { tree, rows })
    membership.setAttributes(A, attributes, { tree, rows })
    expect(Object.keys(rows.text('members'))).toEqual(['3', 'c9f751f0b0b4fa5a'])
    expect(rows.text('members_removed')).toEqual({ 2: 'removed' })
  })

  test('are reported as unreadable if corrupt', () => {
    const rows = new Rows()
    rows.put('members', '2', bytes(encodeMember(member(C))))
    expect(readMembershipRows(rows).kind).toBe('unreadable')
    const removed = new Rows()
    removed.put('members_removed', 'zz', bytes('removed'))
    expect(readMembershipRows(removed).kind).toBe('unreadable')
    for (const [path, value] of [
      ['/0/members/2/raftAttributes', '{'],
      ['/0/members/zz/raftAttributes', '{"peerURLs":[]}'],
      ['/0/removed_members/zz', ''],
      ['/0/version', 'three'],
    ] as const) {
      const tree = new V2Store()
      tree.set({ path, nowMs: 0, value, isDirectory: false })
      expect(readMembershipTree(tree).kind).toBe('unreadable')
    }
  })
})

test('attributes of a removed member are ignored, those of an unknown one are reported', () => {
  const { membership, apply, sinks, tree } = setUp()
  apply(remove(B))
  const { index } = tree
  const attributes = { name: 'late', clientUrls: [] }
  expect(membership.setAttributes(B, attributes, sinks)).toBe('removed')
  expect(membership.setAttributes(C, attributes, sinks)).toBe('unknown')
  expect(tree.index).toBe(index)
})

test('member lists are sorted by id, and separate learners from voters', () => {
  const { membership, sinks } = setUp()
  membership.setAttributes(A, { name: 'a', clientUrls: ['http://z', 'http://b'] }, sinks)
  expect(membership.memberIds()).toEqual([B, A])
  expect(membership.confState()).toEqual({ voters: [A], learners: [B] })
  expect(membership.peerUrls()).toEqual([`http://host-${A}:2380`, 'http://host-2:2380'])
  expect(membership.clientUrls()).toEqual(['http://b', 'http://z'])
  expect(membership.memberByName('a')?.id).toBe(A)
  expect(membership.isRemoved(A)).toBe(false)
  expect(membership.describe()).toBe(
    '{ClusterID:9 Members:[&{ID:2 RaftAttributes:{PeerURLs:[http://host-2:2380] IsLearner:true} ' +
      'Attributes:{Name: ClientURLs:[]}} &{ID:c9f751f0b0b4fa5a RaftAttributes:{PeerURLs:' +
      '[http://host-14553190815069698650:2380] IsLearner:false} Attributes:{Name:a ClientURLs:' +
      '[http://z http://b]}}] RemovedMemberIDs:[]}',
  )
})

describe('static bootstrap', () => {
  const start = (urls: Record<string, readonly string[]>) =>
    Membership.fromInitialCluster({
      urlsByName: new Map(Object.entries(urls)),
      token: 'etcd-cluster',
    })

  test('gives the ids that etcd gives', () => {
    const initial = start({ n1: ['http://127.0.0.1:14002'] })
    if (initial.kind !== 'membership') throw new Error(initial.reason)
    expect(initial.membership.clusterId.toString(16)).toBe('6c3e73ee238ab33f')
    expect(initial.membership.memberIds()).toEqual([A])
    const [entry] = bootstrapEntries(initial.membership.members())
    const decoded = ConfChange.decode(entry?.data ?? new Uint8Array(0))
    expect(new TextDecoder().decode(decoded.context)).toBe(
      '{"id":14553190815069698650,"peerURLs":["http://127.0.0.1:14002"],"name":"n1"}',
    )
  })

  test('creates ordinary ConfChange entries in id order', () => {
    const initial = start({ a: ['http://a:1'], b: ['http://b:1', 'http://b:2'], c: ['http://c:1'] })
    if (initial.kind !== 'membership') throw new Error(initial.reason)
    const applied = new Membership({ clusterId: initial.membership.clusterId })
    const entries = bootstrapEntries(initial.membership.members())
    expect(entries.map((entry) => [entry.index, entry.term, entry.type])).toEqual([
      [1, 1, 'EntryConfChange'],
      [2, 1, 'EntryConfChange'],
      [3, 1, 'EntryConfChange'],
    ])
    for (const entry of entries) {
      const verdict = applied.validate(ConfChange.decode(entry.data))
      if (verdict.kind !== 'valid') throw new Error(verdict.kind)
      applied.apply(verdict.change, {})
    }
    expect(applied.members()).toEqual(initial.membership.members())
  })

  test('rejects two names with the same URLs', () => {
    const initial = start({ a: ['http://a:1'], b: ['http://a:1'] })
    expect(initial.kind === 'refused' && initial.reason).toMatch(
      /^member exists with identical ID &\{ID:[0-9a-f]+ RaftAttributes/,
    )
  })
})

test('a clone has the same members, removed ids and version, and changes independently', () => {
  const version = { major: 3, minor: 7, patch: 0, preRelease: '' }
  const stored = { members: [member(A)], removed: [C, B], version }
  const original = new Membership({ clusterId: clusterId(9n), stored })
  const copy = original.clone()
  expect([copy.memberIds(), copy.removedIds(), copy.version]).toEqual([[A], [B, C], version])
  copy.apply({ kind: 'remove', id: A }, {})
  expect([copy.memberIds(), original.memberIds()]).toEqual([[], [A]])
})
