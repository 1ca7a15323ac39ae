// Goal: tenants stay within their quotas, and a request that fits is accepted. Method: random puts, deletions and nested
// transactions, of which any number are in flight, and are applied in any order or fail. A real MVCC store applies them; the
// model is the size of its rows, read back after every step.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { bytesFromText as bytes } from '../../../src/base/bytes/byte-text.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import { ANONYMOUS } from '../../../src/core/auth/authorize.js'
import { applyTxn } from '../../../src/core/mvcc/txn/txn-request.js'
import type { ProposalDone } from '../../../src/member/admission/proposal-admission.js'
import { Tenants, type TenantsOptions } from '../../../src/member/tenants/tenants.js'
import * as rpc from '../../../src/wire/rpc.js'
import { openFixture, put } from '../../store/backend/store-fixture.js'

const IS_LONG = process.env.INTEROP_LONG === 'true'
const KEYS = ['a1', 'a2', 'a3', 'ab1', 'ab2', 'b']
const TENANTS = [
  { name: 'outer', prefix: 'a', limits: { maxBytes: 2500, maxKeys: 3 } },
  { name: 'inner', prefix: 'ab', limits: { maxBytes: 1200, maxKeys: 1 } },
]
/** The most that a put is charged beyond its key and value. */
const OVERHEAD_BYTES = 50

const key = fc.constantFrom(...KEYS).map(bytes)
const value = fc.constantFrom(0, 300, 700, 1100).map((size) => new Uint8Array(size))
const rangeEnd = fc.constantFrom('', '', 'a3', 'b', '\0').map(bytes)
const putting = fc.record({ key, value }).map((one) => ({ requestPut: rpc.PutRequest.create(one) }))
const deleting = fc
  .record({ key, rangeEnd })
  .map((one) => ({ requestDeleteRange: rpc.DeleteRangeRequest.create(one) }))
const exists = (name: Uint8Array) =>
  rpc.Compare.create({ key: name, target: 'VERSION', result: 'GREATER', version: 0 })

function transaction(depth: number): fc.Arbitrary<rpc.TxnRequest> {
  const nested = depth === 0 ? [] : [transaction(depth - 1).map((requestTxn) => ({ requestTxn }))]
  const branch = fc.array(
    fc.oneof(putting, putting, deleting, ...nested).map((one) => rpc.RequestOp.create(one)),
    { maxLength: 3 },
  )
  return fc.oneof(
    branch.map((both) => ({ compare: [], success: both, failure: both })),
    fc.record({ compare: key.map((name) => [exists(name)]), success: branch, failure: branch }),
  )
}
const unconditional = (operations: readonly Partial<rpc.RequestOp>[]) => {
  const both = operations.map((one) => rpc.RequestOp.create(one))
  return { request: { compare: [], success: both, failure: both } }
}
const settling = fc.record({
  settled: fc.nat(),
  isApplied: fc.constantFrom(true, true, true, false),
})
const step = fc.oneof(
  { weight: 1, arbitrary: transaction(1).map((request) => ({ request })) },
  // Moves compete for the space of the keys that they delete, also with plain puts and deletions.
  { weight: 3, arbitrary: fc.tuple(deleting, putting).map(unconditional) },
  { weight: 2, arbitrary: fc.tuple(fc.oneof(putting, putting, deleting)).map(unconditional) },
  { weight: 5, arbitrary: settling },
)

const putOf = (name: string) => ({
  requestPut: rpc.PutRequest.create({ key: bytes(name), value: new Uint8Array(1100) }),
})
const deleteA1 = { requestDeleteRange: rpc.DeleteRangeRequest.create({ key: bytes('a1') }) }
const move = unconditional([deleteA1, putOf('a2')])
const applied = (settled: number) => ({ settled, isApplied: true })
/** Rare sequences in which another request takes the space that a move in flight relies on. */
const RACES = [
  [move, unconditional([deleteA1]), applied(1), unconditional([putOf('a3')])],
  [move, unconditional([putOf('a1')]), applied(0)],
]

test('usage is that of the model and within the limits, whatever is in flight', async () => {
  const { store } = await openFixture({ hashesCompactions: false })
  // From here on, all revisions have the same encoded size.
  while (store.currentRevision < (IS_LONG ? 16_384 : 128)) put(store, 'z', '')
  const sizeOf = (name: string): number => {
    const found = store.range({ key: name, end: '' })
    return found.kind === 'range' ? (found.kvs[0]?.length ?? 0) : 0
  }
  const usageOf = (prefix: string, size = sizeOf) => {
    const sizes = KEYS.filter((name) => name.startsWith(prefix)).map(size)
    return { bytes: sizes.reduce((sum, one) => sum + one), keys: sizes.filter(Boolean).length }
  }
  /** Whether a request without branches fits, by its effect on the present keys. */
  const fits = ({ success, failure }: rpc.TxnRequest): boolean => {
    if (success !== failure || success.some((one) => one.requestTxn)) return false
    const after = new Map(KEYS.map((name) => [name, sizeOf(name)]))
    for (const { requestDeleteRange: range } of success) {
      if (range === undefined) continue
      const [start, end] = [range.key, range.rangeEnd].map((one) => Buffer.from(one).toString())
      const isIn = (name: string) =>
        end === '' ? name === start : name >= `${start}` && (end === '\0' || name < `${end}`)
      for (const name of KEYS.filter(isIn)) after.set(name, 0)
    }
    const puts = success.flatMap(({ requestPut }) => requestPut ?? [])
    const names = puts.map((one) => Buffer.from(one.key).toString())
    if (new Set(names).size < names.length) return false
    puts.forEach(
      (one, at) =>
        void after.set(`${names[at]}`, one.key.length + one.value.length + OVERHEAD_BYTES),
    )
    return TENANTS.every(({ prefix, limits }) => {
      const usage = usageOf(prefix, (name) => after.get(name) ?? 0)
      return usage.bytes <= limits.maxBytes && usage.keys <= limits.maxKeys
    })
  }
  const inFlight: { request: rpc.TxnRequest; done: ProposalDone }[] = []
  const propose = (_: string, encoded: Uint8Array, done: ProposalDone) =>
    inFlight.push({ request: rpc.TxnRequest.decode(encoded), done })
  const options = {
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    scheduler: { soon: (work: () => void) => work() },
    current: { state: { store } },
    admission: { propose },
  } as unknown as TenantsOptions
  let tenants = new Tenants(options, TENANTS)
  const apply = (request: rpc.TxnRequest): void => {
    const outcome = runAtOnce(applyTxn(store, request, () => true))
    if (outcome.kind === 'done') tenants.changed('txn', outcome.result.events)
  }
  const settle = (at: number, isApplied: boolean): void => {
    for (const { request, done } of inFlight.splice(at, 1)) {
      if (isApplied) apply(request)
      done({ kind: 'failed', code: 'CANCELED' })
    }
    for (const { tenant, bytes: used, historyBytes, keys } of tenants.figures) {
      expect({ bytes: used, keys }).toEqual(usageOf(tenant.prefix))
      const end = tenant.prefix === 'a' ? 'b' : 'ac'
      expect(historyBytes).toBe(store.liveBytes.within(tenant.prefix, end, 1e9).historyBytes)
      expect(used).toBeLessThanOrEqual(tenant.limits.maxBytes ?? 0)
      expect(keys).toBeLessThanOrEqual(tenant.limits.maxKeys ?? 0)
    }
  }
  const requestDeleteRange = rpc.DeleteRangeRequest.create({
    key: bytes('a'),
    rangeEnd: bytes('c'),
  })
  const deleteAll = rpc.TxnRequest.create({
    success: [rpc.RequestOp.create({ requestDeleteRange })],
  })
  const { request: fill } = unconditional([putOf('a1'), putOf('ab1')])
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      while (inFlight.length > 0) inFlight.pop()?.done({ kind: 'failed', code: 'CANCELED' })
      apply(deleteAll)
      store.compact(store.currentRevision)
      while (store.compactSome(1000) === 'more');
      apply(fill)
      // Reloading the tenants must lose nothing, and leaked reservations would add up over the runs.
      for (const [at, one] of steps.entries()) {
        if (at === 20) tenants = new Tenants(options, TENANTS, tenants)
        if ('settled' in one) settle(one.settled % Math.max(inFlight.length, 1), one.isApplied)
        else {
          const mustPass = inFlight.length === 0 && fits(one.request)
          tenants.propose('txn', rpc.TxnRequest.encode(one.request), () => undefined, ANONYMOUS)
          if (mustPass) expect(inFlight).toHaveLength(1)
        }
      }
      while (inFlight.length > 0) settle(-1, true)
    }),
    { numRuns: IS_LONG ? 20_000 : 300, examples: RACES.map((steps): [typeof steps] => [steps]) },
  )
}, 600_000)
