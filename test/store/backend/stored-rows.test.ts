// Goal: each row is found wherever it is: in the write buffer, the cache or a segment. Method: rows in each state, with
// every read of a file counted.
import { expect, test, vi } from 'vitest'
import type { Row } from '../../../src/core/mvcc/rows.js'
import { encodeKeyValue } from '../../../src/core/mvcc/stored-key-value.js'
import type { Backend } from '../../../src/store/backend/backend.js'
import { ValueCache } from '../../../src/store/backend/value-cache.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { bytes, defer, flushed, openFixture, text } from './store-fixture.js'

const shown = (row: Uint8Array | undefined): string =>
  row === undefined ? 'none' : text(KeyValue.decode(row).value)

/** Reads a row, and reports where it came from. */
async function openCounted() {
  const { backend, engine } = await openFixture()
  const readSync = vi.spyOn(engine.segmentFiles, 'readSync')
  const read = (main: number): string => {
    readSync.mockClear()
    const value = shown(backend.rows.getRow(main, 0))
    return `${value} from ${readSync.mock.calls.length === 0 ? 'memory' : 'file'}`
  }
  return { backend, engine, read }
}

const append = (backend: Backend, main: number, value: string, sub = 0): void =>
  backend.rows.appendRow(main, sub, false, encodeKeyValue({ key: bytes('k'), value: bytes(value) }))

test('a small row is read from its file once, and again after the cache was dropped', async () => {
  const { backend, read } = await openCounted()
  append(backend, 2, 'old')
  await flushed(backend)
  expect([read(2), read(2)]).toEqual(['old from file', 'old from memory'])
  backend.dropCaches()
  expect(read(2)).toBe('old from file')
})

test('an idle engine flushes its memtable only after substantial writes', async () => {
  const { backend, engine } = await openFixture()
  const compactRange = vi.spyOn(engine, 'compactRange')
  const counts: number[] = []
  for (const length of [600_000, 600_000, 10]) {
    backend.put('lease', bytes('id'), new Uint8Array(length))
    await flushed(backend)
    backend.dropCaches()
    counts.push(compactRange.mock.calls.length)
  }
  expect(counts).toEqual([0, 1, 1])
})

test('rows that are in no segment yet are read from the write buffer', async () => {
  const { backend, read } = await openCounted()
  append(backend, 2, 'being written')
  const written = flushed(backend)
  append(backend, 3, 'waiting')
  backend.dropCaches()
  expect([read(2), read(3)]).toEqual(['being written from memory', 'waiting from memory'])
  await written
  expect([read(2), read(3)]).toEqual(['being written from file', 'waiting from memory'])
})

test('adjacent rows share one read in any request order, and are cached', async () => {
  const { backend, engine } = await openCounted()
  for (let main = 10; main < 40; main++) append(backend, main, `v${main}`)
  await flushed(backend)
  const readMany = vi.spyOn(engine.segmentFiles, 'readMany')
  const mains = [13, 10, 35, 11, 99, 10]
  const values = await new Promise<readonly (Uint8Array | undefined)[]>((resolve) =>
    backend.rows.getRows(mains, [], resolve),
  )
  expect(values.map(shown)).toEqual(['v13', 'v10', 'v35', 'v11', 'none', 'v10'])
  await new Promise((resolve) => backend.rows.getRows(mains, [], resolve))
  expect(readMany.mock.calls.map(([spans]) => spans.length)).toEqual([2])
})

test('rows in many segments and in the buffer can be read, iterated and deleted', async () => {
  const engines = new SimulatedEngines(defer, undefined, { segmentBytes: 100 })
  const { backend } = await openFixture({ engines })
  const mains = Array.from({ length: 100 }, (_, at) => 10 + 3 * at)
  for (const main of mains) {
    if (main % 2 === 0) await flushed(backend)
    append(backend, main, `a${main}`)
    append(backend, main, `b${main}`, 1)
  }
  const walked = async (from: number, to: number): Promise<string> => {
    const cursor = backend.rows.rowCursor(from, to)
    const values: string[] = []
    for (;;) {
      const rows = await new Promise<readonly Row[]>((resolve) => cursor.next(2, resolve))
      if (rows.length === 0) break
      values.push(...rows.map(({ value }) => shown(value)))
    }
    cursor.close()
    return values.join(' ')
  }
  for (const main of mains) {
    expect(shown(backend.rows.getRow(main, 0))).toBe(`a${main}`)
    expect(shown(backend.rows.getRow(main, 1))).toBe(`b${main}`)
    expect(backend.rows.getRow(main + 1, 0)).toBeUndefined()
  }
  expect(backend.rows.getRow(1, 0)).toBeUndefined()
  expect(await walked(0, 9)).toBe('')
  expect(await walked(0, 13)).toBe('a10 b10 a13 b13')
  expect(await walked(14, 19)).toBe('a16 b16 a19 b19')
  expect(await walked(300, 1000)).toBe('a301 b301 a304 b304 a307 b307')
  backend.rows.deleteRow(16, 0, false, 3)
  backend.rows.deleteRow(19, 1, false, 3)
  await flushed(backend)
  expect(await walked(14, 19)).toBe('b16 a19')
})

test('the value cache keeps the newest values that fit, and a returned value stays intact', () => {
  const cache = new ValueCache(1_000_000)
  const rowOf = (main: number) => bytes(`${main}`.padEnd(1000, '.'))
  const mains = Array.from({ length: 3000 }, (_, at) => 2 ** 32 - 2500 + at)
  cache.set(1, 0, rowOf(1))
  const first = cache.get(1, 0)
  for (const main of mains) cache.set(main, main % 3, rowOf(main))
  const kept = mains.filter((main) => cache.get(main, main % 3) !== undefined)
  for (const main of kept)
    expect(text(cache.get(main, main % 3) as Uint8Array)).toBe(text(rowOf(main)))
  expect(kept.length).toBeGreaterThan(700)
  expect(kept[0]).toBeGreaterThan(mains[2000] as number)
  expect([first, cache.get(1, 0)]).toEqual([rowOf(1), undefined])
  cache.set(5, 5000, rowOf(5))
  cache.set(6, 0, bytes('x'.repeat(50_000)))
  expect([cache.get(5, 5000), cache.get(6, 0)]).toEqual([undefined, undefined])
})

test('a replaced row is not cached', async () => {
  const { backend, read } = await openCounted()
  append(backend, 2, 'old')
  await flushed(backend)
  backend.rows.getRow(2, 0, true)
  await new Promise((resolve) => backend.rows.getRows([2], [0], resolve, true))
  expect(read(2)).toBe('old from file')
})

test('the value cache stores a row once if concurrent reads have all missed it', () => {
  const cache = new ValueCache(1_000_000)
  const value = new Uint8Array(1000)
  const mains = Array.from({ length: 500 }, (_, at) => at + 1)
  for (const main of mains) for (let read = 0; read < 3; read++) cache.set(main, 0, value)
  expect(mains.filter((main) => cache.get(main, 0) === undefined)).toEqual([])
})

test('the value cache stores an evicted row again', () => {
  const cache = new ValueCache(1_000_000)
  const value = new Uint8Array(4000).fill(7)
  for (let main = 1; main <= 300; main++) cache.set(main, 0, value)
  expect(cache.get(1, 0)).toBeUndefined()
  cache.set(1, 0, value)
  expect(cache.get(1, 0)).toEqual(value)
})
