// Goal: each Raft log operation has etcd's effect and response, also under alarms and the quota.
// Method: apply entries one by one to a state machine backed by plain maps.
import { beforeEach, describe, expect, test } from 'vitest'
import { clusterId, leaseId, memberId, requestId } from '../../../src/base/ids.js'
import { Alarms } from '../../../src/core/apply/alarms.js'
import { LEASE_COST_BYTES, putCost, txnCost } from '../../../src/core/apply/request-cost.js'
import { type Applied, StateMachine } from '../../../src/core/apply/state-machine.js'
import { V3AuthState } from '../../../src/core/auth/v3-auth-state.js'
import { Lessor } from '../../../src/core/lease/lessor.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type { RowStore } from '../../../src/core/mvcc/rows.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { KeyValue, StoredLease } from '../../../src/wire/mvccpb.js'
import {
  type Operation,
  openEntry,
  sealEncoded,
  type V3Request,
} from '../../../src/wire/raft-envelope.js'
import {
  ClusterMemberAttrSetRequest,
  DowngradeInfoSetRequest,
  InternalRaftRequest,
  RequestHeader,
} from '../../../src/wire/raft-request.js'
import { AlarmMember, PutRequest, RequestOp, TxnRequest } from '../../../src/wire/rpc.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const hexOf = (value: Uint8Array): string => Buffer.from(value).toString('hex')
const SELF = memberId(0xaan)

/** Rows as a map; cursors see the rows of their creation. */
class MapRows implements RowStore {
  readonly rows = new Map<string, { main: number; sub: number; dead: boolean; value: Uint8Array }>()
  readonly #meta = new Map<string, Uint8Array>()

  getRow(main: number, sub: number): Uint8Array | undefined {
    const row = this.rows.get(`${main}/${sub}`)
    return row?.dead === false ? row.value : undefined
  }
  getRows(
    mains: readonly number[],
    subs: readonly number[],
    done: (values: readonly (Uint8Array | undefined)[]) => void,
  ): void {
    const values = mains.map((main, at) => this.getRow(main, subs[at] ?? 0))
    setImmediate(() => done(values))
  }
  appendRow(main: number, sub: number, dead: boolean, value: Uint8Array): void {
    this.rows.set(`${main}/${sub}`, { main, sub, dead, value })
  }
  deleteRow(main: number, sub: number): void {
    this.rows.delete(`${main}/${sub}`)
  }
  defer(task: () => void): void {
    setImmediate(task)
  }
  rowHasher(): ReturnType<RowStore['rowHasher']> {
    return { select: () => undefined, hash: (_, done) => this.defer(() => done(0)) }
  }
  rowCursor(fromMain: number, toMain: number): ReturnType<RowStore['rowCursor']> {
    const left = [...this.rows.values()].filter(({ main }) => main >= fromMain && main <= toMain)
    return {
      next: (rowsMax, done) => {
        const rows = left.splice(0, rowsMax)
        setImmediate(() =>
          done(rows.map(({ main, sub, dead, value }) => ({ main, sub, isTombstone: dead, value }))),
        )
      },
      close: () => undefined,
    }
  }
  getMeta(key: string): Uint8Array | undefined {
    return this.#meta.get(key)
  }
  putMeta(key: string, value: Uint8Array): void {
    this.#meta.set(key, value)
  }
}

class Parts {
  readonly lessor = new Lessor({ minimumTtl: 2, checkpoints: true })
  readonly rows = new MapRows()
  readonly store = new MvccStore({ rows: this.rows, attachments: this.lessor })
  readonly alarmRows: string[] = []
  readonly alarms = new Alarms({
    putAlarm: (key) => this.alarmRows.push(`put ${hexOf(key)}`),
    deleteAlarm: (key) => this.alarmRows.push(`delete ${hexOf(key)}`),
  })
  readonly membership = new Membership({
    clusterId: clusterId(1n),
    stored: {
      members: [
        { id: SELF, peerUrls: ['http://a:2380'], isLearner: false, name: '', clientUrls: [] },
      ],
      removed: [],
      version: undefined,
    },
  })
  readonly auth = new V3AuthState({ putAuth: () => undefined, deleteAuth: () => undefined })
  readonly tree = new V2Store()
  readonly leases = new Map<string, Uint8Array>()
  freeBytes = Number.POSITIVE_INFINITY
  readonly machine: StateMachine

  constructor() {
    this.store.finishRestore()
    this.machine = new StateMachine({
      store: this.store,
      lessor: this.lessor,
      alarms: this.alarms,
      auth: this.auth,
      membership: this.membership,
      membershipSinks: { tree: this.tree },
      persistsCheckpoints: true,
      leaseRows: {
        putLease: (key, value) => this.leases.set(hexOf(key), value),
        deleteLease: (key) => this.leases.delete(hexOf(key)),
      },
      hasCapacityFor: (wanted) => wanted <= this.freeBytes,
      tokenIndex: () => 44,
    })
  }

  /** Seals the request as an entry, opens it and applies it. */
  apply(operation: Operation, request: object, nowMs = 0, username = ''): Applied {
    const codec = InternalRaftRequest.fields[operation]?.message?.()
    const authRevision = username === '' ? 0 : this.auth.revision
    const header = RequestHeader.create({ ID: requestId(1n), username, authRevision })
    const opened = openEntry(sealEncoded(operation, codec?.encode(request) ?? bytes(''), header))
    if (opened.kind !== 'v3') throw new Error('an entry of v3 was sealed')
    return this.machine.apply(opened, nowMs) as Applied
  }

  put(key: string, value = 'v', lease = 0n): Applied {
    return this.apply('put', { key: bytes(key), value: bytes(value), lease: leaseId(lease) })
  }
}

let parts: Parts
beforeEach(() => {
  parts = new Parts()
})

/** An entry for an already encoded request. */
const opened = (operation: Operation, encoded: Uint8Array): V3Request => {
  const request = openEntry(sealEncoded(operation, encoded, RequestHeader.create({})))
  if (request.kind !== 'v3') throw new Error('an entry of v3 was sealed')
  return request
}

const codeOf = ({ outcome }: Applied): string =>
  outcome.kind === 'failed' ? outcome.code : outcome.kind
const responseOf = ({ outcome }: Applied): object =>
  outcome.kind === 'applied' ? outcome.response : {}
const revisionOf = ({ outcome }: Applied): number =>
  outcome.kind === 'applied' ? outcome.revision : 0
const told = ({ events }: Applied): string[] =>
  Array.from(events, (event) => `${event.type} ${event.key} ${event.modRevision}/${event.sub}`)

describe('keys', () => {
  test('a put creates one revision and one event', () => {
    const first = parts.put('a')
    expect([revisionOf(first), told(first)]).toEqual([2, ['PUT a 2/0']])
    expect(KeyValue.decode([...first.events][0]?.kv ?? bytes(''))).toMatchObject({
      version: 1,
      createRevision: 2,
      value: bytes('v'),
    })
    expect(revisionOf(parts.put('a'))).toBe(3)
  })

  test('a put with an unknown lease fails and changes nothing', () => {
    expect(codeOf(parts.put('a', 'v', 9n))).toBe('LEASE_NOT_FOUND')
    expect(parts.store.currentRevision).toBe(1)
  })

  test('a deletion creates one revision, or none if no key matches', () => {
    for (const key of ['a', 'b', 'c']) parts.put(key)
    const gone = parts.apply('deleteRange', { key: bytes('a'), rangeEnd: bytes('c') })
    expect(responseOf(gone)).toMatchObject({ deleted: 2 })
    expect(told(gone)).toEqual(['DELETE a 5/0', 'DELETE b 5/1'])
    const nothing = parts.apply('deleteRange', { key: bytes('x') })
    expect([revisionOf(nothing), told(nothing)]).toEqual([5, []])
  })

  test('a transaction creates one revision, and a failed one changes nothing', () => {
    const operations = (...keys: string[]) =>
      keys.map((key) => RequestOp.create({ requestPut: PutRequest.create({ key: bytes(key) }) }))
    const done = parts.apply('txn', { success: operations('a', 'b') })
    expect(told(done)).toEqual(['PUT a 2/0', 'PUT b 2/1'])
    expect(responseOf(done)).toMatchObject({ succeeded: true })
    const bad = { requestPut: PutRequest.create({ key: bytes('c'), lease: leaseId(9n) }) }
    const failed = parts.apply('txn', { success: [...operations('b'), RequestOp.create(bad)] })
    expect([codeOf(failed), parts.store.currentRevision]).toEqual(['LEASE_NOT_FOUND', 2])
  })

  test('a range in the Raft log returns its result and changes nothing', () => {
    parts.put('a')
    const found = parts.apply('range', { key: bytes('a') })
    expect(responseOf(found)).toMatchObject({ count: 1, more: false })
    expect([revisionOf(found), told(found)]).toEqual([2, []])
    expect(codeOf(parts.apply('range', { key: bytes('a'), revision: 9 }))).toBe('FUTURE_REVISION')
  })

  test('a compaction at a future or compacted revision is rejected', () => {
    for (const key of ['a', 'b', 'c']) parts.put(key)
    expect(codeOf(parts.apply('compaction', { revision: 9 }))).toBe('FUTURE_REVISION')
    expect(codeOf(parts.apply('compaction', { revision: 3 }))).toBe('applied')
    expect(codeOf(parts.apply('compaction', { revision: 3 }))).toBe('COMPACTED')
    expect(parts.store.compactedRevision).toBe(3)
  })
})

describe('leases', () => {
  const grant = (id: bigint, ttl = 60): Applied =>
    parts.apply('leaseGrant', { ID: leaseId(id), TTL: ttl })

  test('are stored when granted, and reject a duplicate id or an oversized TTL', () => {
    expect(responseOf(grant(7n))).toEqual({ ID: 7n, TTL: 60 })
    expect([...parts.leases.keys()]).toEqual(['0000000000000007'])
    const row = StoredLease.decode([...parts.leases.values()][0] ?? bytes(''))
    expect(row).toEqual({ ID: 7n, TTL: 60, RemainingTTL: 0 })
    expect(codeOf(grant(7n))).toBe('LEASE_EXISTS')
    expect(codeOf(grant(8n, 9_000_000_001))).toBe('LEASE_TTL_TOO_LARGE')
    expect(parts.leases.size).toBe(1)
  })

  test('delete their keys in order under one revision when they are revoked', () => {
    grant(7n)
    for (const key of ['c', 'a', 'b']) parts.put(key, 'v', 7n)
    parts.put('other')
    const revoked = parts.apply('leaseRevoke', { ID: leaseId(7n) })
    expect(told(revoked)).toEqual(['DELETE a 6/0', 'DELETE b 6/1', 'DELETE c 6/2'])
    expect(revisionOf(revoked)).toBe(6)
    expect([parts.leases.size, parts.lessor.has(leaseId(7n))]).toEqual([0, false])
    expect(codeOf(parts.apply('leaseRevoke', { ID: leaseId(7n) }))).toBe('LEASE_NOT_FOUND')
  })

  test('without keys use no revision when they are revoked', () => {
    grant(7n)
    const revoked = parts.apply('leaseRevoke', { ID: leaseId(7n) })
    expect([revisionOf(revoked), told(revoked)]).toEqual([1, []])
  })

  test('detach a key that is put again without a lease', () => {
    grant(7n)
    parts.put('a', 'v', 7n)
    parts.put('a')
    expect(told(parts.apply('leaseRevoke', { ID: leaseId(7n) }))).toEqual([])
  })

  test('store the remaining TTL of a checkpoint, and ignore checkpoints of unknown leases', () => {
    grant(7n, 1000)
    const checkpoints = [
      { ID: leaseId(9n), remaining_TTL: 5 },
      { ID: leaseId(7n), remaining_TTL: 700 },
    ]
    expect(codeOf(parts.apply('leaseCheckpoint', { checkpoints }))).toBe('applied')
    expect(parts.leases.size).toBe(1)
    const row = StoredLease.decode([...parts.leases.values()][0] ?? bytes(''))
    expect(row.RemainingTTL).toBe(700)
  })
})

describe('users', () => {
  const as = (username: string, operation: Operation, request: object = {}): Applied =>
    parts.apply(operation, request, 0, username)

  test('are added, listed and authenticated, and are restricted to their keys', () => {
    for (const name of ['root', 'ann'])
      expect(codeOf(as('', 'authUserAdd', { name }))).toBe('applied')
    as('', 'authUserGrantRole', { user: 'root', role: 'root' })
    expect(codeOf(as('', 'authenticate', { name: 'ann' }))).toBe('AUTH_NOT_ENABLED')
    expect(codeOf(as('', 'authEnable'))).toBe('applied')
    expect(responseOf(as('', 'authenticate', { name: 'ann', simpleToken: 'x' }))).toEqual({
      token: 'x.44',
    })
    expect(responseOf(as('', 'authenticate', { name: 'ann' }))).toEqual({ token: '' })
    expect(codeOf(as('', 'authenticate', { name: 'eve' }))).toBe('AUTH_FAILED')
    expect(responseOf(as('root', 'authUserList'))).toEqual({ users: ['ann', 'root'] })
    expect(responseOf(as('root', 'authStatus'))).toEqual({ enabled: true, authRevision: 4 })
    const put = { key: bytes('a'), value: bytes('v') }
    expect([as('ann', 'put', put), as('', 'put', put), as('root', 'put', put)].map(codeOf)).toEqual(
      ['PERMISSION_DENIED', 'USER_EMPTY', 'applied'],
    )
    expect(parts.store.currentRevision).toBe(2)
    expect(codeOf(as('root', 'authDisable'))).toBe('applied')
    expect(codeOf(as('', 'put', put))).toBe('applied')
  })

  test('gain and lose roles and permissions', () => {
    const perm = { permType: 'READ', key: bytes('a'), rangeEnd: bytes('') }
    const steps = [
      ['authUserAdd', { name: 'ann' }],
      ['authRoleAdd', { name: 'r' }],
      ['authRoleGrantPermission', { name: 'r', perm }],
      ['authUserGrantRole', { user: 'ann', role: 'r' }],
    ] as const
    for (const [operation, request] of steps)
      expect(codeOf(as('', operation, request))).toBe('applied')
    expect(responseOf(as('', 'authUserGet', { name: 'ann' }))).toEqual({ roles: ['r'] })
    expect(responseOf(as('', 'authRoleGet', { role: 'r' }))).toEqual({ perm: [perm] })
    expect(responseOf(as('', 'authRoleList'))).toEqual({ roles: ['r'] })
    const ends = [
      ['authRoleRevokePermission', { role: 'r', key: bytes('a') }],
      ['authUserRevokeRole', { name: 'ann', role: 'r' }],
      ['authUserChangePassword', { name: 'ann' }],
      ['authRoleDelete', { role: 'r' }],
      ['authUserDelete', { name: 'ann' }],
    ] as const
    for (const [operation, request] of ends)
      expect(codeOf(as('', operation, request))).toBe('applied')
    expect(codeOf(as('', 'authUserGet', { name: 'ann' }))).toBe('USER_NOT_FOUND')
    expect(codeOf(as('', 'authRoleGet', { role: 'r' }))).toBe('ROLE_NOT_FOUND')
  })
})

describe('alarms', () => {
  const alarm = (action: string, kind: string, member = SELF): Applied =>
    parts.apply('alarm', { action, alarm: kind, memberID: member })
  const alarmsOf = (applied: Applied): unknown =>
    (responseOf(applied) as { alarms: unknown }).alarms

  test('are activated once, listed and deactivated', () => {
    const raised = [{ memberID: SELF, alarm: 'NOSPACE' }]
    expect(alarmsOf(alarm('ACTIVATE', 'NOSPACE'))).toEqual(raised)
    expect(alarmsOf(alarm('ACTIVATE', 'NOSPACE'))).toEqual(raised)
    expect(alarmsOf(alarm('GET', 'NONE', memberId(0n)))).toEqual(raised)
    expect(alarmsOf(alarm('GET', 'CORRUPT'))).toEqual([])
    expect(alarmsOf(alarm('GET', 'NOSPACE', memberId(5n)))).toEqual([])
    expect(alarmsOf(alarm('DEACTIVATE', 'NOSPACE'))).toEqual(raised)
    expect(alarmsOf(alarm('DEACTIVATE', 'NOSPACE'))).toEqual([])
    const row = hexOf(AlarmMember.encode({ memberID: SELF, alarm: 'NOSPACE' }))
    expect(parts.alarmRows).toEqual([`put ${row}`, `delete ${row}`])
  })

  test('ignore type NONE, and unknown types and actions', () => {
    expect(alarmsOf(alarm('ACTIVATE', 'NONE'))).toEqual([])
    expect(alarmsOf(alarm('DEACTIVATE', 'NONE'))).toEqual([])
    for (const [action, kind] of [
      [1, 9],
      [2, 9],
      [9, 1],
    ] as const) {
      const newer = opened('alarm', Uint8Array.of(8, action, 24, kind))
      expect(alarmsOf(parts.machine.apply(newer, 0) as Applied)).toEqual([])
    }
    expect(parts.alarmRows).toEqual([])
  })

  test('NOSPACE rejects only requests that need space', () => {
    parts.put('a')
    alarm('ACTIVATE', 'NOSPACE')
    const success = [RequestOp.create({ requestPut: PutRequest.create({ key: bytes('b') }) })]
    expect(codeOf(parts.put('b'))).toBe('NO_SPACE')
    expect(codeOf(parts.apply('txn', { success }))).toBe('NO_SPACE')
    expect(codeOf(parts.apply('leaseGrant', { ID: leaseId(1n), TTL: 5 }))).toBe('NO_SPACE')
    expect(codeOf(parts.apply('txn', {}))).toBe('applied')
    expect(codeOf(parts.apply('deleteRange', { key: bytes('a') }))).toBe('applied')
    expect(codeOf(parts.apply('compaction', { revision: 2 }))).toBe('applied')
    alarm('DEACTIVATE', 'NOSPACE')
    expect(codeOf(parts.put('b'))).toBe('applied')
  })

  test('CORRUPT rejects all key and lease changes, and ranges in the Raft log', () => {
    alarm('ACTIVATE', 'CORRUPT', memberId(0n))
    for (const operation of [
      ...(['put', 'range', 'deleteRange', 'txn', 'compaction'] as const),
      ...(['leaseGrant', 'leaseRevoke'] as const),
    ]) {
      expect([operation, codeOf(parts.apply(operation, {}))]).toEqual([operation, 'CORRUPT'])
    }
    expect(codeOf(parts.apply('leaseCheckpoint', {}))).toBe('applied')
    expect(alarmsOf(alarm('DEACTIVATE', 'CORRUPT', memberId(0n)))).toHaveLength(1)
  })

  test('are replaced by the stored ones on restore', () => {
    alarm('ACTIVATE', 'CORRUPT')
    const restored = new Alarms({ putAlarm: () => undefined, deleteAlarm: () => undefined })
    const keys = [
      AlarmMember.encode({ memberID: memberId(9n), alarm: 'NOSPACE' }),
      AlarmMember.encode({ memberID: memberId(3n), alarm: 'NOSPACE' }),
      AlarmMember.encode({ memberID: memberId(5n), alarm: 'NOSPACE' }),
      AlarmMember.encode({ memberID: memberId(3n), alarm: 'NONE' }),
    ]
    restored.restore(keys)
    expect(restored.list(memberId(0n), 'NONE').map((one) => one.memberId)).toEqual([3n, 5n, 9n])
    restored.restore([])
    expect(restored.isActive('NOSPACE')).toBe(false)
  })
})

describe('the quota', () => {
  const put = PutRequest.create({ key: bytes('key'), value: bytes('value') })

  test('charges 256 bytes of overhead per put, the costlier branch of a transaction, and 64 per lease', () => {
    expect(putCost(put)).toBe(264)
    const branch = [RequestOp.create({ requestPut: put }), RequestOp.create({})]
    const nested = RequestOp.create({ requestTxn: TxnRequest.create({ failure: branch }) })
    expect(txnCost(TxnRequest.create({ success: branch, failure: [nested, ...branch] }))).toBe(528)
    expect(txnCost(TxnRequest.create({}))).toBe(0)
    expect(LEASE_COST_BYTES).toBe(64)
  })

  test('fails the request that exceeds it with NO_SPACE, but still applies it', () => {
    parts.freeBytes = 100
    const over = parts.put('a')
    expect([codeOf(over), over.isOverQuota, told(over)]).toEqual(['NO_SPACE', true, ['PUT a 2/0']])
    expect(parts.store.currentRevision).toBe(2)
    const lease = parts.apply('leaseGrant', { ID: leaseId(1n), TTL: 5 })
    expect([codeOf(lease), lease.isOverQuota]).toEqual(['applied', false])
    parts.freeBytes = 10
    expect(codeOf(parts.apply('leaseGrant', { ID: leaseId(2n), TTL: 5 }))).toBe('NO_SPACE')
    expect(parts.lessor.has(leaseId(2n))).toBe(true)
  })

  test('does not hide another failure, and does not stop deletions', () => {
    parts.put('a')
    parts.freeBytes = 0
    const failed = parts.put('b', 'v', 9n)
    expect([codeOf(failed), failed.isOverQuota]).toEqual(['LEASE_NOT_FOUND', false])
    expect(codeOf(parts.apply('deleteRange', { key: bytes('a') }))).toBe('applied')
    // The backend may already exceed its quota: requests that write nothing still succeed.
    parts.freeBytes = -1
    expect(codeOf(parts.apply('txn', {}))).toBe('applied')
  })
})

describe('the cluster', () => {
  test('takes its version, attributes of members and downgrades from the log', () => {
    expect(codeOf(parts.apply('clusterVersionSet', { ver: '3.5.0' }))).toBe('applied')
    expect(parts.membership.version).toMatchObject({ major: 3, minor: 5 })
    expect(codeOf(parts.apply('clusterVersionSet', { ver: 'nonsense' }))).toBe('INTERNAL')
    const memberAttributes = { name: 'n1', clientUrls: ['http://c:2379'] }
    parts.apply('clusterMemberAttrSet', { memberID: SELF, memberAttributes })
    expect(parts.membership.member(SELF)).toMatchObject(memberAttributes)
    parts.apply('downgradeInfoSet', { enabled: true, ver: '3.4.0' })
    expect(parts.membership.downgrade).toEqual({ isEnabled: true, targetVersion: '3.4.0' })
    parts.apply('downgradeInfoSet', { enabled: false, ver: '3.4.0' })
    expect(parts.membership.downgrade).toEqual({ isEnabled: false, targetVersion: '' })
    parts.apply('clusterMemberAttrSet', { memberID: SELF })
    expect(parts.membership.member(SELF)).toMatchObject({ name: '', clientUrls: [] })
  })
})

describe('a restart', () => {
  test('replays cluster entries, and skips key entries', () => {
    parts.machine.replay(opened('clusterVersionSet', bytes('\n\u00053.7.0')))
    expect(parts.membership.version).toMatchObject({ major: 3, minor: 7 })
    expect(
      parts.tree.get({ path: '/0/version', nowMs: 0, isRecursive: false, isSorted: false }),
    ).toMatchObject({ event: { node: { value: '3.7.0' } } })
    const downgrade = DowngradeInfoSetRequest.encode({ enabled: true, ver: '3.6.0' })
    parts.machine.replay(opened('downgradeInfoSet', downgrade))
    const attributes = { memberID: SELF, memberAttributes: { name: 'n1', clientUrls: [], key: '' } }
    const set = ClusterMemberAttrSetRequest.encode(attributes)
    parts.machine.replay(opened('clusterMemberAttrSet', set))
    parts.machine.replay(opened('put', PutRequest.encode({ key: bytes('a') })))
    expect(parts.membership.downgrade).toEqual({ isEnabled: true, targetVersion: '3.6.0' })
    expect(parts.membership.member(SELF)).toMatchObject({ name: 'n1' })
    expect(parts.store.liveKeyCount).toBe(0)
  })
})

test('two machines that apply the same entries are equal', () => {
  const twin = new Parts()
  const requests: readonly (readonly [Operation, object])[] = [
    ['leaseGrant', { ID: leaseId(7n), TTL: 60 }],
    ['put', { key: bytes('a'), value: bytes('1'), lease: leaseId(7n) }],
    ['put', { key: bytes('b'), value: bytes('2') }],
    [
      'txn',
      { success: [RequestOp.create({ requestPut: PutRequest.create({ key: bytes('b') }) })] },
    ],
    ['deleteRange', { key: bytes('b') }],
    ['leaseRevoke', { ID: leaseId(7n) }],
    ['alarm', { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: SELF }],
    ['put', { key: bytes('c') }],
  ]
  for (const [operation, request] of requests) {
    expect(twin.apply(operation, request, 12_345)).toEqual(parts.apply(operation, request, 0))
  }
  expect([...twin.rows.rows]).toEqual([...parts.rows.rows])
  expect([...twin.leases]).toEqual([...parts.leases])
})
