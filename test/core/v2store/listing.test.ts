// Goal: a listing is the JSON of the state at its start, whatever changes meanwhile, and large directories are listed, deleted
// and expired in steps. Method: comparison with `get`, which reads at once, under random operations.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { applyV2Request } from '../../../src/core/v2store/apply-request.js'
import { encodeV2Event } from '../../../src/core/v2store/event.js'
import type { V2Listing } from '../../../src/core/v2store/listing.js'
import type { GetOptions } from '../../../src/core/v2store/operations.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { V2Request } from '../../../src/wire/v2-request.js'

const END_NS = 2n ** 60n
const LARGE = 20_000

const name = fc.constantFrom('a', 'ab', '_c', 'é"')
const path = (maxLength: number) =>
  fc.array(name, { maxLength }).map((names) => ['/1', ...names].join('/'))
const request = fc
  .record({
    Method: fc.constantFrom('PUT', 'PUT', 'PUT', 'PUT', 'POST', 'DELETE', 'SYNC'),
    Path: path(3),
    Val: fc.constantFrom('', 'x', '😀'),
    Dir: fc.constantFrom(false, false, true),
    Recursive: fc.boolean(),
    PrevExist: fc.constantFrom(undefined, undefined, true),
    Expiration: fc.constantFrom(0n, 0n, END_NS),
    Time: fc.constant(END_NS),
  })
  .map((fields) => V2Request.create(fields))
const read = fc.record({
  path: path(1),
  nowMs: fc.constant(0),
  isRecursive: fc.boolean(),
  isSorted: fc.boolean(),
})

function open(store: V2Store, options: GetOptions): V2Listing | undefined {
  const result = store.read({ ...options, keyPrefix: '/1', valueLengthMax: -1 })
  return result.kind === 'listing' ? result.listing : undefined
}

function atOnce(store: V2Store, options: GetOptions): string | undefined {
  const result = store.get(options)
  return result.kind === 'event' ? encodeV2Event(result.event, '/1') : undefined
}

const set = (store: V2Store, key: string, expirationNs?: bigint) =>
  store.set({ path: `/1${key}`, nowMs: 0, value: 'v', isDirectory: false, expirationNs })
const removeAll = (store: V2Store, key: string) =>
  store.delete({ path: `/1${key}`, nowMs: 0, isDirectory: true, isRecursive: true })

function largeStore(prefix: string, expirationNs?: bigint): V2Store {
  const store = new V2Store()
  for (let at = 0; at < LARGE; at++) set(store, `/d/${prefix}${(at * 7919) % LARGE}`, expirationNs)
  return store
}

test('listings show the state at their start while the store changes', () => {
  const requests = fc.array(request, { minLength: 10, maxLength: 30 })
  const reads = fc.array(read, { minLength: 1, maxLength: 3 })
  fc.assert(
    fc.property(requests, reads, fc.array(requests, { maxLength: 4 }), (before, reads, rounds) => {
      const store = new V2Store()
      for (const one of before) applyV2Request(store, one, 0)
      const readers = reads.map((options) => {
        const listing = open(store, options)
        listing?.preserve(() => undefined)
        return { listing, text: '', expected: atOnce(store, options) }
      })
      for (const round of rounds) {
        for (const reader of readers) reader.text += reader.listing?.next(30) ?? ''
        for (const one of round) applyV2Request(store, one, 0)
      }
      for (const reader of readers) {
        while (reader.listing?.isEnd === false) reader.text += reader.listing.next(30) ?? ''
        expect(reader.text).toBe(reader.expected ?? '')
        const isAscii = Buffer.byteLength(reader.text) === reader.text.length
        expect(reader.listing?.isAscii ?? true).toBe(isAscii)
      }
      // The sizes that were kept up to date equal those that are counted from scratch.
      const all = { path: '/', nowMs: 0, isRecursive: true, isSorted: false }
      expect(open(store, all)?.walkBytes).toBe(open(store.clone(), all)?.walkBytes)
    }),
    { numRuns: 300 },
  )
})

test.each([
  { prefix: '', isSorted: true },
  { prefix: '_', isSorted: false },
])('sorting and skipping hidden keys take several steps: %o', ({ prefix, isSorted }) => {
  const store = largeStore(prefix)
  const options = { path: '/1', nowMs: 0, isRecursive: true, isSorted }
  const [listing, expected] = [open(store, options), atOnce(store, options)]
  listing?.preserve(() => undefined)
  const chunks: (string | undefined)[] = []
  while (listing?.isEnd === false) {
    chunks.push(listing.next(65_536))
    set(store, `/d/new${chunks.length}`)
    removeAll(store, `/d/${chunks.length}`)
  }
  expect(chunks.slice(0, 3)).toEqual([undefined, undefined, undefined])
  expect(chunks.join('') === expected).toBe(true)
})

test('a listing reports the old state that it keeps, until it is closed', () => {
  const store = largeStore('')
  const listing = open(store, { path: '/1/d', nowMs: 0, isRecursive: true, isSorted: false })
  let bytes = 0
  const onRetained = (retained: number): void => {
    bytes += retained
  }
  listing?.preserve(onRetained)
  const retainedBy = (change: () => void): number => {
    bytes = 0
    change()
    return bytes
  }
  expect(retainedBy(() => set(store, '/d2'))).toBe(0)
  expect(retainedBy(() => set(store, '/d/1'))).toBeGreaterThan(0)
  expect(retainedBy(() => set(store, '/d/1'))).toBe(0)
  expect(retainedBy(() => removeAll(store, '/d'))).toBeGreaterThan(LARGE * 100)
  listing?.close()
  expect(retainedBy(() => store.discard())).toBe(0)

  const replaced = largeStore('')
  open(replaced, { path: '/1/d', nowMs: 0, isRecursive: true, isSorted: false })?.preserve(
    onRetained,
  )
  expect(retainedBy(() => replaced.discard())).toBeGreaterThan(LARGE * 100)
})

test('deleting a large directory notifies the watchers of its nodes, and ends their TTLs', () => {
  const store = largeStore('', END_NS)
  set(store, '/d2', END_NS + 1n)
  const watchers = ['/d', '/d/7', '/d/missing', '/d2'].map((key) => {
    const options = { isRecursive: false, isStream: false, sinceIndex: 0 }
    const result = store.watch({ ...options, path: `/1${key}`, onReadable: () => undefined })
    return result.kind === 'watcher' ? result.watcher : undefined
  })
  removeAll(store, '/d')
  const actions = watchers.map((watcher) => watcher?.take()?.action)
  expect(actions).toEqual(['delete', 'delete', undefined, undefined])
  set(store, '/d/7')
  expect(store.expireStep(END_NS, 0)).toBe(false)
  expect(store.deleteExpiredKeys(END_NS + 1n, 0).map(({ node }) => node.key)).toEqual(['/1/d2'])
  expect([store.has('/1/d/7'), store.hasTtlKeys]).toEqual([true, false])
})

test('an expiry in steps gives the same state as one at once', () => {
  const [stepped, whole] = [largeStore('', END_NS), largeStore('', END_NS)]
  let steps = 1
  while (!stepped.expireStep(END_NS, 0)) steps++
  expect(whole.deleteExpiredKeys(END_NS, 0)).toHaveLength(LARGE)
  expect(steps).toBeGreaterThan(5)
  expect(Buffer.compare(stepped.saveNoCopy(), whole.saveNoCopy())).toBe(0)
})

test('a quorum read in the Raft log is counted, and lists nothing', () => {
  const store = new V2Store()
  set(store, '/a')
  const quorumRead = (Path: string) =>
    applyV2Request(store, V2Request.create({ Method: 'QGET', Path, Recursive: true }), 0)
  const result = quorumRead('/1')
  expect(result.kind === 'event' && result.event.node.nodes).toBeUndefined()
  quorumRead('/1/missing')
  expect(store.statisticsJson()).toContain('"getsSuccess":1,"getsFail":1')
})

test('the memory of a listing and of a frozen store does not depend on the values', () => {
  const [small, large] = ['', 'v'.repeat(100_000)].map((Val) => {
    const store = new V2Store()
    applyV2Request(store, V2Request.create({ Method: 'PUT', Path: '/1/a/b', Val }), 0)
    const all = { path: '/', nowMs: 0, isRecursive: true, isSorted: false }
    return [store.frozenBytes, open(store, all)?.walkBytes]
  })
  expect(large).toEqual(small)
})
