// Goal: slow DNS for some names neither delays the others nor fills the thread pool.
// Method: a mock resolver on a fake clock.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { LookupQueue, NAMES_MAX, SLOW_LOOKUP_MS } from '../../../src/platform/dns/lookup-queue.js'
import { lookupError } from '../../support/system-errors.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function setup() {
  const queue = new LookupQueue(1)
  const started: string[] = []
  const results: string[] = []
  /** Without an address, the lookup fails. */
  const resolve = (
    name: string,
    delayMs: number,
    address?: string,
    how: 'fresh' | 'freshOrLast' = 'freshOrLast',
  ): void => {
    const lookup = async (): Promise<string> => {
      started.push(name)
      if (delayMs > 0) await new Promise((done) => setTimeout(done, delayMs))
      if (address === undefined) throw lookupError('EAI_AGAIN', name)
      return address
    }
    void queue[how](name, lookup)
      .catch(() => 'failed')
      .then((result) => results.push(result))
  }
  /** The lookups that started and the results that arrived since the last call. */
  const after = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms)
    return [started.splice(0), results.splice(0)]
  }
  return { resolve, after }
}

test('lookups of one name are merged, and slow names leave threads for the others', async () => {
  const { resolve, after } = setup()
  for (const name of ['a', 'b', 'a']) resolve(name, 4000)
  expect(await after(4000)).toEqual([['a', 'b'], Array(3).fill('failed')])
  resolve('a', 4000)
  resolve('b', 1, 'returned')
  resolve('c', 1, 'live')
  expect(await after(1)).toEqual([['a', 'c'], ['live']])
  expect(await after(4001)).toEqual([['b'], ['failed', 'returned']])
  resolve('a', 4000)
  resolve('b', 1, 'moved')
  expect(await after(1)).toEqual([['a', 'b'], ['moved']])
})

test('the last address stands in for a slow lookup, until a lookup fails', async () => {
  const { resolve, after } = setup()
  resolve('a', 1, 'old')
  await after(1)
  resolve('a', 4000)
  resolve('a', 4000, undefined, 'fresh')
  expect(await after(SLOW_LOOKUP_MS)).toEqual([['a'], ['old']])
  expect(await after(4000)).toEqual([[], ['failed']])
  resolve('a', 4000, 'new')
  expect(await after(4000)).toEqual([['a'], ['new']])
})

test('the least recently used name is evicted', async () => {
  const { resolve, after } = setup()
  for (let at = 0; at <= NAMES_MAX; at++) resolve(`${at}`, 0, `old ${at}`)
  await after(1)
  for (const name of ['0', '1']) resolve(name, 4000)
  expect((await after(SLOW_LOOKUP_MS))[1]).toEqual(['old 1'])
})
