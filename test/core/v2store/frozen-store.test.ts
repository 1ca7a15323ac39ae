// Goal: a large store is encoded and loaded in slices, and changes in between do not reach the
// snapshot. Method: a store of a few chunks, which is changed after every slice.
import { expect, test } from 'vitest'
import { chunksOf, wholeBytes } from '../../../src/base/bytes/large-bytes.js'
import { compareGo } from '../../../src/base/format/go-json.js'
import type { SlicedWork } from '../../../src/base/scheduling/sliced-work.js'
import { V2Store } from '../../../src/core/v2store/store.js'

const file = (path: string, value: string) => ({ path, nowMs: 0, value, isDirectory: false })
const nameOf = (at: number): string =>
  ['', '\uffff', '😀', '\udc80'][at % 4] + (Math.imul(at, 2654435761) >>> 0).toString(36)

function largeStore(): V2Store {
  const store = new V2Store()
  store.set(file('/0/version', '3.7.0'))
  for (let at = 0; at < 5000; at++) store.set(file(`/1/flat/k${nameOf(at)}`, 'v'))
  for (let at = 0; at < 60; at++)
    store.set(file(`/1/large/${at % 40}`, `${at}<"é\\😀\udc80`.repeat(1000)))
  return store
}

function run<Result>(work: SlicedWork<Result>, betweenSlices: (count: number) => void): Result {
  for (let count = 0; ; count++) {
    const next = work.next()
    if (next.done === true) return next.value
    betweenSlices(count)
  }
}

test('a snapshot has the contents of the moment at which the store was frozen', () => {
  const store = largeStore()
  const expected = store.saveNoCopy()
  let changes = 0
  const change = (): void => {
    const at = changes++
    store.set({ ...file(`/1/flat/k${nameOf(at)}`, 'new'), expirationNs: 2n ** 61n })
    store.set(file(`/1/flat/added${at}`, 'new'))
    store.delete({ path: '/1/large', nowMs: 0, isDirectory: true, isRecursive: true })
  }
  const frozen = store.freeze()
  change()
  const data = run(frozen.encode(), change)
  expect(changes).toBeGreaterThan(4)
  const chunks: Uint8Array[] = []
  for (const chunk of chunksOf(data)) {
    chunks.push(chunk.slice())
    change()
  }
  expect([data.length, Buffer.concat(chunks).equals(expected)]).toEqual([expected.length, true])
})

test.each([0, 1, 600])('%i changes between the slices of the copy do not reach it', (count) => {
  const store = new V2Store()
  const pathOf = (at: number): string => `/1/${at % 50}/${at}`
  const keyCount = 40_000
  for (let at = 0; at < keyCount; at++) store.set(file(pathOf(at), 'old'))
  const expected = store.saveNoCopy()
  const frozen = store.freeze()
  // From the end, which the copy reaches last.
  let at = keyCount
  const change = (): void => {
    store.update({ ...file(pathOf(--at), 'new'), expirationNs: 2n ** 61n })
    store.set(file(pathOf(at), 'newer'))
    store.delete({ path: pathOf(--at), nowMs: 0, isDirectory: false, isRecursive: false })
    store.set(file(`${pathOf(at)}/below`, 'added'))
  }
  store.delete({ path: '/1/48', nowMs: 0, isDirectory: true, isRecursive: true })
  const data = run(frozen.encode(), (slice) => {
    if (slice < 8) for (let done = 0; done < count; done++) change()
  })
  expect(Buffer.compare(wholeBytes(data), expected)).toBe(0)
})

test('the children of a directory are in the order of their bytes', () => {
  const { Root } = JSON.parse(Buffer.from(largeStore().saveNoCopy()).toString())
  const names = Object.keys(Root.Children['1'].Children.flat.Children)
  expect(names).toEqual(Array.from({ length: 5000 }, (_, at) => `k${nameOf(at)}`).sort(compareGo))
})

test('a large store is loaded in slices, and changes only in the last', () => {
  const data = run(largeStore().freeze().encode(), () => undefined)
  const loaded = new V2Store()
  const indexes: number[] = []
  const result = run(loaded.recoverInSlices(data), () => indexes.push(loaded.index))
  expect([result.kind, ...indexes.slice(0, 2), indexes.at(-1)]).toEqual(['recovered', 0, 0, 0])
  expect(Buffer.compare(loaded.saveNoCopy(), wholeBytes(data))).toBe(0)
})

test('loading only the cluster data still checks all keys', () => {
  const saved = Buffer.from(largeStore().saveNoCopy())
  const loaded = new V2Store()
  expect(loaded.recover(saved, 'cluster').kind).toBe('recovered')
  expect([loaded.peek('/0/version'), loaded.has('/1/flat')]).toEqual(['3.7.0', false])
  saved.write('"Value":777', saved.indexOf('"Value":"v"'))
  expect(loaded.recover(saved, 'cluster')).toMatchObject({ reason: 'Value is not a string' })
})
