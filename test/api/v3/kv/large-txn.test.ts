// Goal: a transaction with thousands of operations is checked in steps, with the usual outcomes.
// Method: call the check with a scheduler that the test runs, and overwrite the request's bytes.
import { expect, test, vi } from 'vitest'
import { checkLargeTxn, isLargeTxn } from '../../../../src/api/v3/kv/large-txn.js'
import type { WaitingCaller } from '../../../../src/base/caller-gone.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { PutRequest, RequestOp, TxnRequest } from '../../../../src/wire/rpc.js'

function nested(width: number, keyOf = (a: number, b: number) => `${a}/${b}`): TxnRequest {
  const level = (create: (at: number) => Partial<RequestOp>) =>
    TxnRequest.create({
      success: Array.from({ length: width }, (_, at) => RequestOp.create(create(at))),
    })
  const put = (key: string) => ({ requestPut: PutRequest.create({ key: Buffer.from(key) }) })
  return level((a) => ({ requestTxn: level((b) => put(keyOf(a, b))) }))
}

function check(request: TxnRequest, call: WaitingCaller = {}, memoryBudget?: MemoryBudget) {
  const tasks: (() => void)[] = []
  const scheduler = { forClient: () => ({ add: (task: () => void) => tasks.push(task) }) }
  const context = { txnOpsMax: 128, responseBudget: { scheduler }, memoryBudget }
  const [encoded, done] = [TxnRequest.encode(request), vi.fn()]
  checkLargeTxn(context as never, call as never, encoded, done)
  encoded.fill(0)
  for (const task of tasks) task()
  expect(done).toHaveBeenCalledOnce()
  return { outcome: done.mock.calls[0]?.[0], stepCount: tasks.length }
}

test('nested operations count towards the size', () => {
  expect([isLargeTxn(nested(44)), isLargeTxn(nested(45))]).toEqual([false, true])
})

test('a valid transaction takes several steps, and outlives the bytes that it came in', () => {
  const { outcome, stepCount } = check(nested(60))
  expect(stepCount).toBeGreaterThan(4)
  expect(Buffer.from(TxnRequest.encode(nested(60))).equals(outcome.encoded)).toBe(true)
})

test('an invalid or cancelled transaction ends with its error', () => {
  expect(check(nested(60, (a, b) => `${a % 59}/${b}`)).outcome).toBe('DUPLICATE_KEY')
  expect(check(nested(65)).outcome).toBe('TOO_MANY_OPS')
  expect(check(nested(60), { isCancelled: true })).toEqual({ outcome: 'CANCELED', stepCount: 1 })
})

test('a client that has half-closed its connection still gets the result of the check', () => {
  expect(check(nested(45), { isAbandoned: true }).outcome).toHaveProperty('request')
})

test.each([
  false,
  true,
])('the copy is reserved until the check ends (cancelled: %s)', (isCancelled) => {
  const budget = new MemoryBudget()
  const reserve = vi.spyOn(budget, 'reserve')
  check(nested(45), { isCancelled }, budget)
  expect(reserve).toHaveBeenCalledWith('requests', TxnRequest.encode(nested(45)).length)
  expect(budget.bytesOf('requests')).toBe(0)
})
