// Goal: large responses stay within their memory, and a read that waits for memory is served or
// fails. Method: reservations of played calls, with a fake clock.
import { afterEach, expect, test, vi } from 'vitest'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import {
  LargeResponses,
  ResponseReservation,
} from '../../../../src/proxy/grpc/upstream/large-responses.js'

const MIB = 1024 * 1024
afterEach(() => void vi.useRealTimers())

function setUp(budgetBytes?: number) {
  const budget = new MemoryBudget(budgetBytes)
  const responses = new LargeResponses(budget)
  const callOf = (remoteAddress: string) => {
    const listeners: (() => void)[] = []
    const call = { remoteAddress, isCancelled: false, onCancel: listeners.push.bind(listeners) }
    return Object.assign(new ResponseReservation(responses, call), {
      cancel: () => listeners.at(-1)?.(),
    })
  }
  return { budget, callOf }
}

test('a connection that does not read delays only its own large reads', async () => {
  const { budget, callOf } = setUp()
  const [first, second, third] = [callOf('a'), callOf('a'), callOf('a')]
  expect([first.admit(100 * MIB), second.admit(MIB), callOf('a').admit(1000)]).toEqual([
    true,
    false,
    true,
  ])
  const [cancelled, admitted] = [second.wait(MIB), third.wait(2 * MIB)]
  expect(callOf('b').admit(MIB)).toBe(true)
  second.cancel()
  await expect(cancelled).rejects.toMatchObject({ status: 1 })
  first.release()
  await admitted
  expect(budget.bytesOf('responses')).toBe(3 * MIB)
})

test('reads that wait for the budget fail once no client reads', async () => {
  vi.useFakeTimers()
  const { budget, callOf } = setUp(3 * MIB)
  const [holder, waiter] = [callOf('a'), callOf('b')]
  expect([holder.admit(4 * MIB), waiter.admit(MIB)]).toEqual([true, false])
  const chunks = holder.chunksOf(new Uint8Array(4 * MIB))
  const failures: unknown[] = []
  waiter.wait(MIB).catch((error) => failures.push(error))
  for (let step = 0; step < 10; step++) {
    chunks.next(() => undefined)
    await vi.advanceTimersByTimeAsync(4000)
  }
  expect(failures).toEqual([])
  await vi.advanceTimersByTimeAsync(10_000)
  expect(failures).toMatchObject([{ status: 8 }])
  chunks.close()
  expect(budget.bytesOf('responses')).toBe(0)
})

test('a response that is still arriving from the member is no stalled client', async () => {
  vi.useFakeTimers()
  const { callOf } = setUp()
  const [arriving, waiter] = [callOf('a'), callOf('a')]
  expect([arriving.admit(35 * MIB), waiter.admit(35 * MIB)]).toEqual([true, false])
  const admitted = waiter.wait(35 * MIB).then(
    () => 'admitted',
    () => 'rejected',
  )
  await vi.advanceTimersByTimeAsync(60_000)
  arriving.chunksOf(new Uint8Array(1)).close()
  expect(await admitted).toBe('admitted')
})
