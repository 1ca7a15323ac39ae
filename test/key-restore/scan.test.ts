// Goal: a scan returns each key of one revision once, in small pages for any value size. Method: a
// store in memory.
import { expect, test } from 'vitest'
import { scan } from '../../src/key-restore/scan.js'
import { FakeStore } from './fake-store.js'

const RANGE = { key: 'a/', end: 'a0' }

test('returns all keys of a range once, at the revision of the first page', async () => {
  const store = new FakeStore()
  const keys = Array.from({ length: 700 }, (_, at) => `a/${1000 + at}`)
  for (const key of ['a', ...keys, 'b']) store.set(key, 'x')
  const { revision } = store
  const pages: string[][] = []
  for await (const page of scan(store, RANGE)) {
    pages.push(page.entries.map(({ key }) => key))
    expect(page.revision).toBe(revision)
    store.set('a/later', 'x')
  }
  expect([pages.flat(), pages.length]).toEqual([keys, 4])
})

test('large values are fetched in small pages', async () => {
  const store = new FakeStore()
  for (let at = 10; at < 70; at++) store.set(`a/${at}`, 'x'.repeat(400_000))
  const counts: number[] = []
  for await (const { entries } of scan(store, RANGE)) counts.push(entries.length)
  expect(counts.reduce((sum, count) => sum + count)).toBe(60)
  expect(Math.max(...counts)).toBeLessThan(7)
})
