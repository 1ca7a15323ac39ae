// Goal: data is read while it is visible and on request, and old data is reported. Method: a
// scripted source and fake timers.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { CallFailure } from '../../../console/member/member-client.js'
import { Refresher, type Staleness } from '../../../console/page/refresher.js'

beforeEach(() => void vi.useFakeTimers({ now: 0 }))
afterEach(() => void vi.useRealTimers())

const advance = vi.advanceTimersByTimeAsync
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

async function start() {
  const page = { isPaused: false, stale: undefined as Staleness | undefined }
  const [fail, onOverdue, end] = [vi.fn(), vi.fn(), new AbortController()]
  const read = vi.fn(async (_isRequested: boolean): Promise<unknown> => undefined)
  const refresher = new Refresher({
    isPaused: () => page.isPaused,
    onStale: (stale) => Object.assign(page, { stale }),
    onOverdue,
  })
  refresher.add({ signal: end.signal, read, fail })
  await advance(0)
  return { page, read, fail, onOverdue, end, refresher }
}

test('a source is polled only while it is visible, and until it ends', async () => {
  const { page, read, end } = await start()
  await advance(4500)
  expect(read.mock.calls.flat()).toEqual([true, false, false])
  page.isPaused = true
  await advance(60_000)
  expect(read).toHaveBeenCalledTimes(3)
  page.isPaused = false
  await advance(250)
  end.abort()
  await advance(60_000)
  expect(read).toHaveBeenCalledTimes(4)
})

test('requests during a read lead to one more read after it', async () => {
  const { read, refresher } = await start()
  read.mockImplementationOnce(() => sleep(100))
  for (let count = 0; count < 3; count++) {
    refresher.refresh()
    await advance(10)
  }
  expect(read).toHaveBeenCalledTimes(2)
  await advance(100)
  expect(read.mock.calls.flat()).toEqual([true, true, true])
})

test('a slow source is polled less often', async () => {
  const { read } = await start()
  read.mockImplementation(() => sleep(1000))
  await advance(12_500)
  expect(read).toHaveBeenCalledTimes(2)
})

test('data is stale while a read hangs, and until its view ends', async () => {
  const { page, read, onOverdue, end } = await start()
  read.mockImplementation(() => sleep(60_000))
  await advance(8000)
  expect([page.stale, onOverdue.mock.calls.length]).toEqual([{ readMs: 0 }, 1])
  end.abort()
  expect(page.stale).toBeUndefined()
})

test('an outage leaves the data in place, marked as stale', async () => {
  const { page, read, fail } = await start()
  const cause = new CallFailure('unreachable', '')
  read.mockRejectedValueOnce(cause)
  await advance(2000)
  expect(page.stale).toEqual({ readMs: 0, cause })
  await advance(2000)
  expect([page.stale, fail.mock.calls]).toEqual([undefined, []])
})

test('a denied read replaces the data, and is repeated only on request', async () => {
  const { read, fail, refresher } = await start()
  read.mockRejectedValueOnce(new CallFailure('denied', ''))
  await advance(120_000)
  expect([read.mock.calls.length, fail.mock.calls.length]).toEqual([2, 1])
  refresher.refresh()
  await advance(0)
  expect(read).toHaveBeenCalledTimes(3)
})
