// Goal: each row is found wherever it is: in what was written or read lately, or in the engine. A member at rest frees the
// rows that it kept for reads, and still answers each. Method: rows in each state, with every read of the engine counted.
import { expect, test, vi } from 'vitest'
import type { Row } from '../../../src/core/mvcc/rows.js'
import type { Backend } from '../../../src/store/backend/backend.js'
import { ValueCache } from '../../../src/store/backend/value-cache.js'
import { bytes, flushed, openFixture, text } from './store-fixture.js'

/** Reads a row, and says where it was. */
async function openCounted() {
  const { backend, engine } = await openFixture()
  let reads = 0
  const get = engine.get.bind(engine)
  engine.get = (key) => {
    reads++
    return get(key)
  }
  const read = (main: number): string => {
    const before = reads
    const value = text(backend.rows.getRow(main, 0) ?? bytes('none'))
    return `${value} from ${reads === before ? 'memory' : 'engine'}`
  }
  return { backend, read }
}

const append = (backend: Backend, main: number, value: string): void =>
  backend.rows.appendRow(main, 0, false, bytes(value))

test('written rows are read from the engine again, and then kept', async () => {
  const { backend, read } = await openCounted()
  append(backend, 2, 'old')
  await flushed(backend)
  expect(read(2)).toBe('old from memory')
  backend.dropCaches()
  expect(read(2)).toBe('old from engine')
  expect(read(2)).toBe('old from memory')
  backend.dropCaches()
  expect(read(2)).toBe('old from engine')
})

test('the engine empties its buffer at rest when much was written since it last did', async () => {
  const { backend, engine } = await openFixture()
  const compactRange = vi.spyOn(engine, 'compactRange')
  const counts: number[] = []
  for (const [at, length] of [600_000, 600_000, 10].entries()) {
    append(backend, 2 + at, 'x'.repeat(length))
    await flushed(backend)
    backend.dropCaches()
    counts.push(compactRange.mock.calls.length)
  }
  expect(counts).toEqual([0, 1, 1])
  expect(backend.rows.getRow(2, 0)).toHaveLength(600_000)
})

test('rows that the engine does not have yet stay', async () => {
  const { backend, read } = await openCounted()
  append(backend, 2, 'being written')
  const written = flushed(backend)
  append(backend, 3, 'waiting')
  backend.dropCaches()
  expect([read(2), read(3)]).toEqual(['being written from memory', 'waiting from memory'])
  await written
  backend.dropCaches()
  expect([read(2), read(3)]).toEqual(['being written from engine', 'waiting from memory'])
})

test('rows of many small batches are found, walked and deleted one by one', async () => {
  const { backend } = await openFixture()
  const mains = Array.from({ length: 100 }, (_, at) => 10 + 3 * at)
  for (const main of mains) {
    backend.rows.appendRow(main, 0, false, bytes(`a${main}`))
    backend.rows.appendRow(main, 1, true, bytes(`b${main}`))
    await flushed(backend)
  }
  const walked = async (from: number, to: number): Promise<string> => {
    const cursor = backend.rows.rowCursor(from, to)
    const rows = await new Promise<readonly Row[]>((resolve) => cursor.next(1000, resolve))
    cursor.close()
    return rows.map(({ value }) => text(value)).join(' ')
  }
  for (const main of mains) {
    expect(text(backend.rows.getRow(main, 0) ?? bytes(''))).toBe(`a${main}`)
    expect(text(backend.rows.getRow(main, 1) ?? bytes(''))).toBe(`b${main}`)
    expect(backend.rows.getRow(main + 1, 0)).toBeUndefined()
  }
  expect(backend.rows.getRow(1, 0)).toBeUndefined()
  expect(await walked(0, 9)).toBe('')
  expect(await walked(0, 13)).toBe('a10 b10 a13 b13')
  expect(await walked(14, 19)).toBe('a16 b16 a19 b19')
  expect(await walked(305, 1000)).toBe('a307 b307')
  backend.rows.deleteRow(16, 0, false, 3)
  backend.rows.deleteRow(19, 1, true, 3)
  expect(await walked(14, 19)).toBe('b16 a19')
})

test('the value cache forgets what was not asked for, never more than half at once', () => {
  const cache = new ValueCache(100_000)
  const value = bytes('x'.repeat(100))
  for (let at = 0; at < 2000; at++) {
    cache.set(at, 0, value)
    if (at > 1) expect(cache.get(1, 0) !== undefined).toBe(true)
  }
  expect(cache.get(0, 0)).toBeUndefined()
  expect(cache.get(1999, 0)).toEqual(value)
  cache.set(5, 5000, value)
  expect(cache.get(5, 5000)).toBeUndefined()
  cache.set(9000, 0, bytes('x'.repeat(50_000)))
  expect(cache.get(9000, 0)).toBeUndefined()
})
