// Goal: a burst of keep-alives has a bounded number of renewals in flight, and leaks no reservation.
// Method: a stream on a member whose renewals the test completes.
import { expect, test } from 'vitest'
import {
  KeepAliveStream,
  RENEWALS_IN_FLIGHT_MAX,
} from '../../../src/api/v3/lease/keep-alive-stream.js'
import { leaseId } from '../../../src/base/ids.js'

const RENEWED = { kind: 'renewed', ttlSeconds: 5 }

function burst(count: number, budgetBytes = Number.POSITIVE_INFINITY, checkMs = 0) {
  let nowMs = 0
  const state = {
    inFlight: [] as ((outcome: object) => void)[],
    responses: [] as bigint[],
    endings: [] as string[],
    reservedBytes: 0,
    isCancelled: false,
    isLeader: false,
    refusal: undefined as string | undefined,
  }
  const member = {
    auth: { isEnabled: true },
    nowMs: () => nowMs,
    authorize: () => {
      nowMs += checkMs
      return state.refusal
    },
    header: () => ({}),
    renewLease: (_id: bigint, done: (outcome: object) => void) =>
      state.isLeader ? done(RENEWED) : state.inFlight.push(done),
  }
  const memoryBudget = {
    tryReserve(_use: string, bytes: number) {
      if (state.reservedBytes + bytes > budgetBytes) return false
      state.reservedBytes += bytes
      return true
    },
    release(_use: string, bytes: number) {
      state.reservedBytes -= bytes
    },
  }
  const call = {
    get isCancelled() {
      return state.isCancelled
    },
    send: ({ ID }: { ID: bigint }) => state.responses.push(ID),
    end: () => state.endings.push('OK'),
    fail: ({ message }: { message: string }) => state.endings.push(message),
  }
  const context = { member, memoryBudget, access: { authenticate: () => ({}) } }
  const stream = new KeepAliveStream(context as never, call as never)
  const ids = Array.from({ length: count }, (_, at) => leaseId(BigInt(at + 1)))
  for (const ID of ids) stream.onRequest({ ID })
  stream.onRequestsEnd()
  const completeAll = (outcome: object = RENEWED): void => {
    while (state.inFlight.length > 0) {
      expect(state.inFlight.length).toBeLessThanOrEqual(RENEWALS_IN_FLIGHT_MAX)
      state.inFlight.shift()?.(outcome)
    }
    expect(state.reservedBytes).toBe(0)
  }
  return { state, ids, completeAll }
}

test('a follower forwards a burst in a window, and responds to all of it', () => {
  const { state, ids, completeAll } = burst(1000)
  expect(state.inFlight).toHaveLength(RENEWALS_IN_FLIGHT_MAX)
  expect(state.endings).toEqual([])
  completeAll()
  expect(state).toMatchObject({ responses: ids, endings: ['OK'] })
})

test('renewals that complete synchronously do not overflow the stack', () => {
  const { state, completeAll } = burst(50_000)
  state.isLeader = true
  completeAll()
  expect([state.responses.length, state.endings]).toEqual([50_000, ['OK']])
})

test('slow permission checks yield to the event loop, and all renewals are served', async () => {
  const { state, ids, completeAll } = burst(5, Number.POSITIVE_INFINITY, 4)
  expect(state.inFlight).toHaveLength(3)
  for (const done of state.inFlight.splice(0)) done(RENEWED)
  expect([state.responses.length, state.endings]).toEqual([3, []])
  await new Promise((done) => setImmediate(done))
  completeAll()
  expect(state).toMatchObject({ responses: ids, endings: ['OK'] })
})

test('queued renewals are dropped when the client cancels', () => {
  const { state, completeAll } = burst(1000)
  state.isCancelled = true
  completeAll()
  expect(state.responses).toHaveLength(RENEWALS_IN_FLIGHT_MAX)
})

test('a revoked permission applies to queued renewals', () => {
  const { state, completeAll } = burst(1000)
  state.refusal = 'PERMISSION_DENIED'
  completeAll()
  expect(state.responses).toHaveLength(RENEWALS_IN_FLIGHT_MAX)
  expect(state.endings).toEqual(['etcdserver: permission denied'])
})

test('a failed renewal ends the stream once', () => {
  const { state, completeAll } = burst(1000)
  completeAll({ kind: 'failed', code: 'TIMEOUT' })
  expect(state.endings).toEqual(['etcdserver: request timed out'])
})

test('a burst beyond the memory budget is rejected at once', () => {
  const { state, completeAll } = burst(1000, 500 * 1024)
  expect(state.endings).toEqual([expect.stringContaining('too many requests')])
  completeAll()
})
