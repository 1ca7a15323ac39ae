// Goal: range and transaction requests have the same results as in etcd. Method: examples on a
// small store.

import { beforeEach, describe, expect, test, vi } from 'vitest'
import { leaseId, type Revision, revision } from '../../../src/base/ids.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { checkRangeRequest, evaluateRange } from '../../../src/core/mvcc/range/range-request.js'
import { ReadOnlyTxn } from '../../../src/core/mvcc/txn/read-only-txn.js'
import {
  checkDeleteRangeRequest,
  checkPutRequest,
  checkTxnRequest,
} from '../../../src/core/mvcc/txn/txn-checks.js'
import {
  applyDeleteRange,
  applyPut,
  applyTxn,
  isReadOnlyTxn,
  isSerializableTxn,
} from '../../../src/core/mvcc/txn/txn-request.js'
import type { Backend } from '../../../src/store/backend/backend.js'
import type { Encodable } from '../../../src/wire/codec.js'
import {
  Compare,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '../../../src/wire/rpc.js'
import { bytes, openFixture, put, remove, text } from '../../store/backend/store-fixture.js'

let store: MvccStore
let backend: Backend
beforeEach(async () => {
  const fixture = await openFixture({ hashesCompactions: false })
  store = fixture.store
  backend = fixture.backend
})

const LEASE = leaseId(5n)
const leaseExists = (lease: bigint): boolean => lease === LEASE
const rangeOp = (key: string, more: Encodable<typeof RangeRequest> = {}): RequestOp =>
  RequestOp.create({ requestRange: RangeRequest.create({ key: bytes(key), ...more }) })
const putOp = (key: string, value = 'v', more: Encodable<typeof PutRequest> = {}): RequestOp =>
  RequestOp.create({
    requestPut: PutRequest.create({ key: bytes(key), value: bytes(value), ...more }),
  })
const deleteOp = (key: string, end = '', prevKv = false): RequestOp =>
  RequestOp.create({
    requestDeleteRange: DeleteRangeRequest.create({
      key: bytes(key),
      rangeEnd: bytes(end),
      prevKv,
    }),
  })
const txnOp = (init: Encodable<typeof TxnRequest>): RequestOp =>
  RequestOp.create({ requestTxn: TxnRequest.create(init) })

describe('range request', () => {
  /** The keys of the response, `+` if there are more, and the count. */
  const ask = (init: Encodable<typeof RangeRequest>): string => {
    const request = RangeRequest.create({ key: bytes('\0'), rangeEnd: bytes('\0'), ...init })
    const evaluation = evaluateRange(request, (query) => store.range(query))
    if (evaluation.kind === 'failed') return evaluation.code
    const reply = RangeResponse.decode(RangeResponse.encode(evaluation.reply))
    const shown = reply.kvs.map((kv) => text(kv.key) + (kv.value.length > 0 ? '' : '-'))
    return `${shown.join(' ')}${reply.more ? '+' : ''} of ${reply.count}`
  }

  beforeEach(() => {
    // Mod revisions: a 6, b 3, c 4, d 5; versions: a 2; values: a 1, b 9, c 5, d 7.
    for (const [key, value] of [
      ['a', '3'],
      ['b', '9'],
      ['c', '5'],
      ['d', '7'],
      ['a', '1'],
    ] as const) {
      put(store, key, value)
    }
  })

  test('stops at the limit, sets more, and counts all keys', () => {
    expect(ask({})).toBe('a b c d of 4')
    expect(ask({ limit: 3 })).toBe('a b c+ of 4')
    expect(ask({ limit: 4 })).toBe('a b c d of 4')
    expect(ask({ limit: -1 })).toBe('a b c d of 4')
    expect(ask({ countOnly: true })).toBe(' of 4')
    expect(ask({ keysOnly: true, limit: 1 })).toBe('a-+ of 4')
  })

  test('sorts by every target before it applies the limit', () => {
    expect(ask({ sortOrder: 'DESCEND', limit: 2 })).toBe('d c+ of 4')
    expect(ask({ sortOrder: 'ASCEND', sortTarget: 'MOD' })).toBe('b c d a of 4')
    expect(ask({ sortOrder: 'DESCEND', sortTarget: 'CREATE' })).toBe('d c b a of 4')
    expect(ask({ sortOrder: 'DESCEND', sortTarget: 'VERSION', limit: 1 })).toBe('a+ of 4')
    expect(ask({ sortOrder: 'ASCEND', sortTarget: 'VALUE', limit: 2 })).toBe('a c+ of 4')
    expect(ask({ sortOrder: 'ASCEND', sortTarget: 'KEY', limit: 1 })).toBe('a+ of 4')
  })

  test('applies the limit before sorting if a sort target has no order', () => {
    expect(ask({ sortTarget: 'MOD' })).toBe('b c d a of 4')
    expect(ask({ sortTarget: 'MOD', limit: 2 })).toBe('b c+ of 4')
    expect(ask({ sortTarget: 'MOD', limit: 1 })).toBe('b+ of 4')
  })

  test('filters by revision before the limit, and counts the unfiltered keys', () => {
    const at = (value: number): Revision => revision(value)
    expect(ask({ minModRevision: at(4) })).toBe('a c d of 4')
    expect(ask({ maxModRevision: at(4) })).toBe('b c of 4')
    expect(ask({ minCreateRevision: at(3), limit: 2 })).toBe('b c+ of 4')
    expect(ask({ maxCreateRevision: at(2) })).toBe('a of 4')
  })

  test('reads single keys, from-key ranges and empty intervals', () => {
    expect(ask({ key: bytes('b'), rangeEnd: bytes('') })).toBe('b of 1')
    expect(ask({ key: bytes('x'), rangeEnd: bytes('') })).toBe(' of 0')
    expect(ask({ key: bytes('c') })).toBe('c d of 2')
    expect(ask({ key: bytes('c'), rangeEnd: bytes('b') })).toBe(' of 0')
    expect(ask({ key: bytes('b'), rangeEnd: bytes(''), countOnly: true })).toBe(' of 1')
  })

  test('reads past revisions, and rejects compacted and future ones', () => {
    expect(ask({ revision: revision(3) })).toBe('a b of 2')
    expect(ask({ revision: revision(7) })).toBe('FUTURE_REVISION')
    expect(store.compact(4)).toBeUndefined()
    expect(ask({ revision: revision(4) })).toBe('a b c of 3')
    expect(ask({ revision: revision(3) })).toBe('COMPACTED')
  })

  describe('with keysOnly', () => {
    const answer = (init: Encodable<typeof RangeRequest>): RangeResponse => {
      const request = RangeRequest.create({ key: bytes('\0'), rangeEnd: bytes('\0'), ...init })
      const evaluation = evaluateRange(request, (query) => store.range(query))
      if (evaluation.kind === 'failed') throw new Error(evaluation.code)
      return RangeResponse.decode(RangeResponse.encode(evaluation.reply))
    }
    beforeEach(() => {
      put(store, 'b', 'leased', LEASE)
      put(store, `long ${'\xff'.repeat(300)}`, 'x')
      remove(store, 'c')
      put(store, 'c', 'again')
    })

    test.each<[string, Encodable<typeof RangeRequest>]>([
      ['all keys', {}],
      ['one key', { key: bytes('b'), rangeEnd: bytes('') }],
      ['a missing key', { key: bytes('x'), rangeEnd: bytes('') }],
      ['a page', { limit: 2 }],
      ['a past revision', { revision: revision(6) }],
      ['a sort by value', { sortTarget: 'VALUE', sortOrder: 'DESCEND', limit: 3 }],
      ['a sort by version', { sortTarget: 'VERSION', sortOrder: 'DESCEND', limit: 3 }],
      ['filters', { minModRevision: revision(5), maxCreateRevision: revision(5) }],
    ])('%s: returns everything but the values', (_, init) => {
      const whole = answer(init)
      const kvs = whole.kvs.map((kv) => ({ ...kv, value: bytes('') }))
      expect(answer({ ...init, keysOnly: true })).toEqual({ ...whole, kvs })
    })

    test('reads no row for current keys, or for a count', () => {
      const getRow = vi.spyOn(backend.rows, 'getRow')
      expect(answer({ keysOnly: true, limit: 3 }).kvs).toHaveLength(3)
      expect(answer({ keysOnly: true, sortOrder: 'DESCEND', sortTarget: 'MOD' }).count).toBe(5)
      expect(answer({ countOnly: true, revision: revision(6) }).count).toBe(4)
      expect(getRow).not.toHaveBeenCalled()
    })
  })

  test('is rejected without a key or with an unknown sort target, and ignores an unknown order', () => {
    expect(checkRangeRequest(RangeRequest.create())).toBe('EMPTY_KEY')
    const odd = RangeRequest.create({ key: bytes('a'), sortTarget: 'UNKNOWN' })
    expect(checkRangeRequest(odd)).toBe('INVALID_SORT_OPTION')
    expect(checkRangeRequest(RangeRequest.create({ key: bytes('a') }))).toBeUndefined()
    expect(ask({ rangeEnd: bytes('z'), sortOrder: 'UNKNOWN', sortTarget: 'VERSION' })).toBe(
      ask({ rangeEnd: bytes('z') }),
    )
  })
})

describe('put and delete requests', () => {
  const apply = (key: string, init: Encodable<typeof PutRequest>): string => {
    const request = PutRequest.create({ key: bytes(key), ...init })
    const outcome = applyPut(store, request, leaseExists)
    if (outcome.kind === 'failed') return outcome.code
    const { header, prevKv } = PutResponse.decode(PutResponse.encode(outcome.response))
    return `${header?.revision} was ${prevKv && text(prevKv.value)}`
  }

  test('return the previous key-value, and honour ignoreValue and ignoreLease', () => {
    expect(apply('a', { value: bytes('1'), prevKv: true })).toBe('2 was undefined')
    expect(apply('a', { value: bytes('2'), prevKv: true })).toBe('3 was 1')
    expect(apply('a', { ignoreValue: true, lease: LEASE })).toBe('4 was undefined')
    expect(apply('a', { value: bytes('3'), ignoreLease: true, prevKv: true })).toBe('5 was 2')
    const outcome = store.range({ key: 'a', end: '' })
    expect(outcome.kind === 'range' && outcome.count).toBe(1)
    expect(apply('missing', { ignoreLease: true })).toBe('KEY_NOT_FOUND')
    expect(apply('a', { lease: leaseId(6n) })).toBe('LEASE_NOT_FOUND')
    expect(apply('missing', { ignoreValue: true, lease: leaseId(6n) })).toBe('LEASE_NOT_FOUND')
    expect(store.currentRevision).toBe(5)
  })

  test('delete live keys, and create no revision if none matches', () => {
    for (const key of ['a', 'b', 'c']) put(store, key, key)
    const ask = (key: string, rangeEnd: string): DeleteRangeResponse => {
      const request = { key: bytes(key), rangeEnd: bytes(rangeEnd), prevKv: true }
      const outcome = runAtOnce(applyDeleteRange(store, DeleteRangeRequest.create(request)))
      if (outcome.kind === 'failed') throw new Error(outcome.code)
      return DeleteRangeResponse.decode(DeleteRangeResponse.encode(outcome.response))
    }
    const gone = ask('b', '\0')
    expect(gone.deleted).toBe(2)
    expect(gone.prevKvs.map((kv) => text(kv.value))).toEqual(['b', 'c'])
    expect(gone.header?.revision).toBe(5)
    expect(ask('b', '\0')).toMatchObject({ deleted: 0, header: { revision: 5 } })
  })

  test('are rejected if their fields conflict', () => {
    const check = (init: Encodable<typeof PutRequest>): unknown =>
      checkPutRequest(PutRequest.create(init))
    expect(check({})).toBe('EMPTY_KEY')
    expect(check({ key: bytes('a'), value: bytes('v'), ignoreValue: true })).toBe('VALUE_PROVIDED')
    expect(check({ key: bytes('a'), lease: LEASE, ignoreLease: true })).toBe('LEASE_PROVIDED')
    expect(check({ key: bytes('a'), ignoreLease: true, ignoreValue: true })).toBeUndefined()
    expect(checkDeleteRangeRequest(DeleteRangeRequest.create())).toBe('EMPTY_KEY')
  })
})

describe('transaction checks', () => {
  const check = (init: Encodable<typeof TxnRequest>, operationsMax = 128): unknown =>
    checkTxnRequest(TxnRequest.create(init), operationsMax)
  const compare = Compare.create({ key: bytes('a') })

  test('limit the longest operation list, and give nested transactions the remainder', () => {
    expect(check({ compare: [compare, compare] }, 2)).toBeUndefined()
    expect(check({ compare: [compare, compare, compare] }, 2)).toBe('TOO_MANY_OPS')
    const nested = txnOp({ success: [putOp('a'), putOp('b')] })
    expect(check({ success: [nested] }, 3)).toBeUndefined()
    expect(check({ success: [nested] }, 2)).toBe('TOO_MANY_OPS')
  })

  test('reject empty keys and empty operations', () => {
    expect(check({ compare: [Compare.create()] })).toBe('EMPTY_KEY')
    expect(check({ failure: [putOp('')] })).toBe('EMPTY_KEY')
    expect(check({ success: [deleteOp('')] })).toBe('EMPTY_KEY')
    expect(check({ success: [rangeOp('')] })).toBe('EMPTY_KEY')
    expect(check({ success: [RequestOp.create()] })).toBe('KEY_NOT_FOUND')
  })

  test.each<[string, Encodable<typeof TxnRequest>, boolean]>([
    ['two puts of a key', { success: [putOp('a'), putOp('a')] }, true],
    ['puts in the two branches', { success: [putOp('a')], failure: [putOp('a')] }, false],
    ['a put inside a deletion', { failure: [deleteOp('a', 'c'), putOp('b')] }, true],
    ['a put adjacent to a deletion', { success: [deleteOp('a', 'b'), putOp('b')] }, false],
    ['a put of a deleted key', { success: [putOp('a'), deleteOp('a')] }, true],
    ['two deletions', { success: [deleteOp('a'), deleteOp('a', 'z')] }, false],
    [
      'an open-ended deletion, which etcd overlooks',
      { success: [deleteOp('a', '\0'), putOp('b')] },
      false,
    ],
    [
      'a nested transaction that is invalid on its own',
      { success: [txnOp({ failure: [putOp('a'), putOp('a')] })] },
      true,
    ],
    [
      'a put that repeats a nested put',
      { success: [txnOp({ failure: [putOp('a')] }), putOp('a')] },
      true,
    ],
    [
      'nested puts in both branches',
      { success: [txnOp({ success: [putOp('a')], failure: [putOp('a')] })] },
      false,
    ],
    [
      'nested puts in two transactions',
      { success: [txnOp({ success: [putOp('a')] }), txnOp({ failure: [putOp('a')] })] },
      true,
    ],
    [
      'a nested put in a deletion',
      { success: [deleteOp('a'), txnOp({ failure: [putOp('a')] })] },
      true,
    ],
    [
      'a put in a nested deletion',
      { success: [txnOp({ success: [deleteOp('a')] }), putOp('a')] },
      true,
    ],
    [
      'a nested deletion and a put in the other branch',
      { success: [txnOp({ success: [deleteOp('a')], failure: [putOp('a')] })] },
      false,
    ],
    [
      'a nested put before a nested deletion, which etcd overlooks',
      { success: [txnOp({ success: [putOp('a')] }), txnOp({ success: [deleteOp('a')] })] },
      false,
    ],
    [
      'a put in one branch, and two in the other',
      { success: [txnOp({ success: [putOp('a')], failure: [putOp('a'), putOp('a')] })] },
      true,
    ],
  ])('%s', (_, request, isRefused) => {
    expect(check(request)).toBe(isRefused ? 'DUPLICATE_KEY' : undefined)
  })
})

describe('transaction', () => {
  const run = (init: Encodable<typeof TxnRequest>): TxnResponse | string => {
    const outcome = runAtOnce(applyTxn(store, TxnRequest.create(init), leaseExists))
    if (outcome.kind === 'failed') return outcome.code
    return TxnResponse.decode(TxnResponse.encode(outcome.response))
  }
  const succeeds = (init: Encodable<typeof Compare>): boolean => {
    const outcome = run({ compare: [Compare.create(init)] })
    return typeof outcome !== 'string' && outcome.succeeded
  }

  test('changes everything under one revision and sees its own changes', () => {
    put(store, 'a', 'old')
    const outcome = run({
      success: [
        rangeOp('a'),
        putOp('a', 'new', { prevKv: true }),
        rangeOp('a'),
        deleteOp('a', '', true),
        txnOp({ success: [putOp('b')] }),
      ],
    })
    if (typeof outcome === 'string') throw new Error(outcome)
    const [before, changed, after, gone, nested] = outcome.responses
    expect(before?.responseRange?.header?.revision).toBe(2)
    expect(text(before?.responseRange?.kvs[0]?.value ?? bytes(''))).toBe('old')
    expect(changed?.responsePut?.header?.revision).toBe(3)
    expect(text(changed?.responsePut?.prevKv?.value ?? bytes(''))).toBe('old')
    expect(after?.responseRange?.header?.revision).toBe(3)
    expect(text(after?.responseRange?.kvs[0]?.value ?? bytes(''))).toBe('new')
    expect(gone?.responseDeleteRange).toMatchObject({ deleted: 1, header: { revision: 3 } })
    expect(nested?.responseTxn?.header).toMatchObject({ revision: 0 })
    expect(outcome.header?.revision).toBe(3)
    expect(store.currentRevision).toBe(3)
  })

  test('uses no revision when it changes nothing', () => {
    put(store, 'a', '1')
    expect(run({ success: [deleteOp('x'), rangeOp('a')] })).toMatchObject({
      succeeded: true,
      header: { revision: 2 },
    })
  })

  test('is rejected as a whole before any change', () => {
    put(store, 'a', '1')
    const first = putOp('b')
    const keeping = putOp('c', '', { ignoreValue: true, lease: leaseId(9n) })
    const future = rangeOp('a', { revision: revision(3) })
    expect(run({ success: [first, putOp('c', '', { ignoreValue: true })] })).toBe('KEY_NOT_FOUND')
    // The first invalid operation decides, and a put's lease is checked before its key.
    expect(run({ success: [keeping, future] })).toBe('LEASE_NOT_FOUND')
    expect(run({ success: [future, keeping] })).toBe('FUTURE_REVISION')
    expect(run({ success: [first, putOp('c', 'v', { lease: leaseId(9n) })] })).toBe(
      'LEASE_NOT_FOUND',
    )
    expect(run({ success: [first, rangeOp('a', { revision: revision(3) })] })).toBe(
      'FUTURE_REVISION',
    )
    const nested = txnOp({ success: [putOp('c', 'v', { lease: leaseId(9n) })] })
    expect(run({ success: [first, nested] })).toBe('LEASE_NOT_FOUND')
    // The branch that does not run is not checked.
    expect(typeof run({ failure: [nested], success: [rangeOp('a')] })).toBe('object')
    put(store, 'a', '2')
    store.compact(3)
    const past = txnOp({ success: [rangeOp('a', { revision: revision(2) })] })
    expect(run({ success: [first, past] })).toBe('COMPACTED')
    expect(store.currentRevision).toBe(3)
  })

  test('compares existing keys by every target', () => {
    put(store, 'a', 'm', LEASE)
    put(store, 'a', 'n', LEASE)
    const key = bytes('a')
    expect(succeeds({ key, target: 'VERSION', version: 2 })).toBe(true)
    expect(succeeds({ key, target: 'CREATE', createRevision: revision(2) })).toBe(true)
    expect(succeeds({ key, target: 'MOD', modRevision: revision(2) })).toBe(false)
    expect(succeeds({ key, target: 'MOD', modRevision: revision(3) })).toBe(true)
    expect(succeeds({ key, target: 'MOD', result: 'GREATER', modRevision: revision(2) })).toBe(true)
    expect(succeeds({ key, target: 'VALUE', result: 'LESS', value: bytes('o') })).toBe(true)
    expect(succeeds({ key, target: 'VALUE', result: 'NOT_EQUAL', value: bytes('n') })).toBe(false)
    expect(succeeds({ key, target: 'LEASE', lease: LEASE })).toBe(true)
    expect(succeeds({ key, target: 'LEASE', result: 'GREATER', lease: leaseId(4n) })).toBe(true)
    expect(succeeds({ key, target: 'LEASE', result: 'LESS', lease: leaseId(6n) })).toBe(true)
  })

  test('compares a missing key as zero, and fails any comparison of its value', () => {
    const key = bytes('x')
    expect(succeeds({ key, target: 'CREATE', createRevision: revision(0) })).toBe(true)
    expect(succeeds({ key, target: 'VERSION' })).toBe(true)
    expect(succeeds({ key, target: 'VERSION', result: 'GREATER' })).toBe(false)
    expect(succeeds({ key, target: 'VALUE', result: 'NOT_EQUAL', value: bytes('v') })).toBe(false)
  })

  test('treats an unknown comparison target as equal', () => {
    put(store, 'a', 'm')
    const unknown = { key: bytes('a'), target: 'UNKNOWN' } as const
    expect(succeeds(unknown)).toBe(true)
    expect(succeeds({ ...unknown, result: 'NOT_EQUAL' })).toBe(false)
  })

  test('honours ignoreValue and ignoreLease', () => {
    put(store, 'a', 'old', LEASE)
    const kept = (more: Encodable<typeof PutRequest>): unknown => {
      const outcome = run({ success: [putOp('a', 'new', more), rangeOp('a')] })
      if (typeof outcome === 'string') return outcome
      const [{ value, lease } = { value: bytes(''), lease: 0n }] =
        outcome.responses[1]?.responseRange?.kvs ?? []
      return [text(value), lease]
    }
    expect(kept({ ignoreLease: true })).toEqual(['new', LEASE])
    expect(kept({ ignoreValue: true })).toEqual(['new', 0n])
    expect(kept({ ignoreValue: true, ignoreLease: true })).toEqual(['new', 0n])
  })

  test('reads ranges at the compacted revision, and not before', () => {
    for (const value of ['1', '2', '3']) put(store, 'a', value)
    store.compact(3)
    const reads = (at: number) => run({ success: [rangeOp('a', { revision: revision(at) })] })
    expect(reads(2)).toBe('COMPACTED')
    expect(reads(3)).toMatchObject({ succeeded: true })
    expect(reads(store.currentRevision)).toMatchObject({ succeeded: true })
  })

  test('compares all keys of a range', () => {
    put(store, 'a', '1')
    put(store, 'b', '1')
    const range = {
      key: bytes('a'),
      rangeEnd: bytes('\0'),
      target: 'VALUE',
      value: bytes('1'),
    } as const
    expect(succeeds(range)).toBe(true)
    put(store, 'b', '2')
    expect(succeeds(range)).toBe(false)
  })

  test('evaluates nested comparisons on the state before the transaction', () => {
    const isMissing = Compare.create({ key: bytes('a'), target: 'VERSION', version: 0 })
    const outcome = run({
      success: [putOp('a'), txnOp({ compare: [isMissing], success: [putOp('b')] })],
    })
    if (typeof outcome === 'string') throw new Error(outcome)
    expect(outcome.responses[1]?.responseTxn?.succeeded).toBe(true)
  })

  test('is classified as read-only and as serializable', () => {
    const is = (init: Encodable<typeof TxnRequest>): readonly [boolean, boolean] => {
      const request = TxnRequest.create(init)
      return [isReadOnlyTxn(request), isSerializableTxn(request)]
    }
    expect(is({})).toEqual([true, true])
    expect(is({ success: [rangeOp('a')] })).toEqual([true, false])
    expect(is({ failure: [rangeOp('a', { serializable: true })] })).toEqual([true, true])
    expect(is({ success: [txnOp({})] })).toEqual([false, false])
    put(store, 'a', '1')
    remove(store, 'a')
    const outcome = new ReadOnlyTxn(store, TxnRequest.create({ success: [rangeOp('a')] })).step()
    expect(outcome).toMatchObject({ kind: 'done', response: { header: { revision: 3 } } })
  })
})
