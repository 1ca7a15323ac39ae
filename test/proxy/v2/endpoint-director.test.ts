// Goal: requests go to responsive members, and the member list is refreshed. Method: a director
// with a changing list and fake timers.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Log, LogFields } from '../../../src/ports/log.js'
import { EndpointDirector } from '../../../src/proxy/v2/endpoint-director.js'

let urls: readonly string[] = []
let asked = 0
let lines: [string, LogFields | undefined][] = []
const say = (message: string, fields?: LogFields): void => {
  lines.push([message, fields])
}
const log: Log = { isDebugEnabled: false, debug: say, info: say, warn: say, error: say }
let director: EndpointDirector

function create(refreshIntervalMs = 30_000): EndpointDirector {
  director = new EndpointDirector({
    findUrls: async () => {
      asked += 1
      return urls
    },
    failureWaitMs: 5000,
    refreshIntervalMs,
    // The shuffle swaps each item with the first.
    entropy: { below: () => 0 },
    log,
  })
  return director
}

const texts = (): string[] => director.available().map(({ text }) => text)

beforeEach(() => {
  vi.useFakeTimers()
  urls = ['http://a:1', 'http://b:1', 'http://c:1']
  asked = 0
  lines = []
})
afterEach(() => {
  director.stop()
  vi.useRealTimers()
})

test('all members are available, in random order', async () => {
  await create().start()
  expect(texts()).toEqual(['http://c:1', 'http://a:1', 'http://b:1'])
  expect(lines).toEqual([['endpoints found', { endpoints: texts() }]])
})

test('a failed member is skipped for 5 s', async () => {
  await create().start()
  const [first] = director.available()
  first?.markFailed()
  first?.markFailed()
  expect(texts()).toEqual(['http://a:1', 'http://b:1'])
  await vi.advanceTimersByTimeAsync(4999)
  expect(texts()).toHaveLength(2)
  await vi.advanceTimersByTimeAsync(1)
  expect(texts()).toEqual(['http://c:1', 'http://a:1', 'http://b:1'])
  expect(lines.map(([message]) => message)).toEqual([
    'endpoints found',
    'marked endpoint unavailable',
    'marked endpoint available, to retest connectivity',
  ])
})

test('the list is refreshed after the interval, which makes all members available', async () => {
  await create().start()
  director.available()[0]?.markFailed()
  urls = ['http://c:1']
  await vi.advanceTimersByTimeAsync(29_999)
  expect(asked).toBe(1)
  await vi.advanceTimersByTimeAsync(1)
  expect(asked).toBe(2)
  expect(texts()).toEqual(['http://c:1'])
})

test('the list is refreshed every second while it is empty', async () => {
  urls = []
  await create().start()
  await vi.advanceTimersByTimeAsync(2000)
  expect(asked).toBe(3)
  expect(lines).toEqual([])
})

test('a short refresh interval also applies to an empty list, with a minimum of 100 ms', async () => {
  urls = []
  await create(5000).start()
  await vi.advanceTimersByTimeAsync(4999)
  expect(asked).toBe(1)
  director.stop()
  asked = 0
  await create(0).start()
  await vi.advanceTimersByTimeAsync(99)
  expect(asked).toBe(1)
  await vi.advanceTimersByTimeAsync(1)
  expect(asked).toBe(2)
})

test('an invalid URL is skipped and logged', async () => {
  urls = ['http://a:1', 'nonsense']
  await create().start()
  expect(texts()).toEqual(['http://a:1'])
  expect(lines[0]?.[0]).toBe('upstream URL invalid')
})

test('refreshes end after stop()', async () => {
  await create().start()
  director.stop()
  await vi.advanceTimersByTimeAsync(100_000)
  expect(asked).toBe(1)
})
