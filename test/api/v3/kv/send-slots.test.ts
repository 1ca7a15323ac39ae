// Goal: the number of large responses sent at once is limited, no client takes all slots, and none
// waits forever because of stalled clients. Method: the slots alone, with a fake clock.

import { expect, onTestFinished, test, vi } from 'vitest'
import { ChunkedMessage } from '../../../../src/api/v3/kv/chunked-message.js'
import { SendSlots, STALL_MS } from '../../../../src/api/v3/kv/send-slots.js'

function setup(count: number) {
  const slots = new SendSlots(count, () => undefined)
  const events: string[] = []
  const acquire = (name: string) =>
    slots.acquire(name.charAt(0), (failure) => events.push(failure ? `${name} rejected` : name))
  const since = async () => {
    await Promise.resolve()
    return events.splice(0)
  }
  return { slots, acquire, since }
}

test('a client leaves slots to others, and its responses start in order', async () => {
  const { acquire, since } = setup(4)
  const [a1, a2, a3, a4] = ['a1', 'a2', 'a3', 'a4'].map(acquire)
  const b1 = acquire('b1')
  expect(await since()).toEqual(['a1', 'a2', 'b1'])
  for (const release of [a3, a1, a1]) release?.()
  expect(await since()).toEqual(['a4'])
  for (const release of [a2, a4, b1]) release?.()
  acquire('c1')()
  const last = ['d1', 'e1', 'f1', 'g1', 'h1'].map(acquire)
  expect(await since()).toEqual(['d1', 'e1', 'f1', 'g1'])
  for (const release of last) release()
})

test('waiting responses are rejected once no client reads any more', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const { slots, acquire, since } = setup(1)
  const releases = ['a1', 'b1'].map(acquire)
  slots.onProgress()
  vi.advanceTimersByTime(STALL_MS)
  expect(await since()).toEqual(['a1'])
  vi.advanceTimersByTime(STALL_MS)
  expect(await since()).toEqual(['b1 rejected'])
  for (const release of releases) release()
  acquire('b2')
  expect([await since(), vi.getTimerCount()]).toEqual([['b2'], 0])
})

test('a response that waits for the disk does not count as stalled', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const { slots, acquire, since } = setup(1)
  const unread = { length: 1, next: () => undefined, close: () => undefined }
  const message = new ChunkedMessage([unread], { slots, client: 'a', header: undefined })
  message.next(() => undefined)
  const release = acquire('b1')
  await since()
  vi.advanceTimersByTime(3 * STALL_MS)
  message.close()
  expect(await since()).toEqual(['b1'])
  release()
})
