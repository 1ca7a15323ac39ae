// Goal: a client that sends as quickly as it can leaves others their turns. Method: a socket that is only paused.
import { expect, test } from 'vitest'
import { ReadQuantum } from '../../../../src/net/http2/framing/read-quantum.js'

const MUCH = 1 << 20
const nextTurn = (): Promise<void> => new Promise((done) => setImmediate(done))

function client(): { turns: ReadQuantum; isPaused: () => boolean } {
  let isPaused = false
  const pause = (): unknown => (isPaused = true)
  const resume = (): unknown => (isPaused = false)
  const socket = { pause, resume } as unknown as ConstructorParameters<typeof ReadQuantum>[0]
  return { turns: new ReadQuantum(socket), isPaused: () => isPaused }
}

test('one that sends much is read on in the next turn', async () => {
  const { turns, isPaused } = client()
  turns.onRead(1000)
  expect(isPaused()).toBe(false)
  turns.onRead(MUCH)
  expect(isPaused()).toBe(true)
  await nextTurn()
  expect(isPaused()).toBe(false)
})

test('one that is held is not read on for a new turn, nor in the middle of one', async () => {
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
