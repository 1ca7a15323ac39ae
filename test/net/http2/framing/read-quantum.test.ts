// Goal: a fast sender does not starve other connections. Method: a fake socket that records pauses.
import { expect, test } from 'vitest'
import { ALLOWANCE_MS } from '../../../../src/base/scheduling/iteration-budget.js'
import { SharedQuantum } from '../../../../src/base/scheduling/shared-quantum.js'
import { ReadQuantum } from '../../../../src/net/http2/framing/read-quantum.js'

const MUCH = 1 << 20
const nextTurn = (): Promise<void> => new Promise((done) => setImmediate(done))

function client(): { turns: ReadQuantum; isPaused: () => boolean } {
  let isPaused = false
  const pause = (): unknown => (isPaused = true)
  const resume = (): unknown => (isPaused = false)
  const socket = { pause, resume } as unknown as ConstructorParameters<typeof ReadQuantum>[0]
  return {
    turns: new ReadQuantum(socket, new SharedQuantum(setImmediate)),
    isPaused: () => isPaused,
  }
}

test('a connection that exceeds its read quantum is paused until the next event-loop iteration', async () => {
  const { turns, isPaused } = client()
  turns.onRead(1000)
  expect(isPaused()).toBe(false)
  turns.onRead(MUCH)
  expect(isPaused()).toBe(true)
  await nextTurn()
  expect(isPaused()).toBe(false)
})

test('once too much input waits, connections no longer wait for the shared time', () => {
  const shared = new SharedQuantum(setImmediate, 16 * 1000)
  shared.spend(ALLOWANCE_MS.newInput)
  shared.wait(() => undefined, 1000)
  expect(shared.leftMs).toBe(0)
  shared.wait(() => undefined, 1)
  expect([shared.leftMs, shared.isFull]).toEqual([ALLOWANCE_MS.newInput, false])
  shared.wait(() => undefined, 16 * 1024 ** 2)
  expect(shared.isFull).toBe(true)
})

test('a connection that is held again at once is polled before it pauses', async () => {
  const { turns, isPaused } = client()
  for (let round = 0; round < 2; round++) {
    turns.hold(false)
    turns.hold(true)
    await nextTurn()
    expect(isPaused()).toBe(false)
    await nextTurn()
    expect(isPaused()).toBe(true)
  }
})

test('reading resumes only when the connection is neither held nor over its quantum', async () => {
  const { turns, isPaused } = client()
  turns.onRead(MUCH)
  turns.hold(true)
  await nextTurn()
  expect(isPaused()).toBe(true)
  turns.hold(false)
  expect(isPaused()).toBe(false)
  turns.onRead(MUCH)
  turns.hold(true)
  turns.hold(false)
  expect(isPaused()).toBe(true)
  await nextTurn()
  expect(isPaused()).toBe(false)
})
