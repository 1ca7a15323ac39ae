// Goal: a string written in chunks is encoded into an array of exactly its byte length. Method:
// strings around the single-pass size limit, with characters of one to four bytes at the boundary.
import { expect, test } from 'vitest'
import { Quoter } from '../../../src/base/format/go-json.js'
import { encodeV2Event, type V2NodeView, writeFileEvent } from '../../../src/core/v2store/event.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { bytesOfText } from '../../../src/core/v2store/text-bytes.js'

const SMALL = 256 * 1024

test.each(
  [
    [0, ''],
    [SMALL - 4, '😀'],
    [SMALL - 3, '😀'],
    [SMALL - 1, 'é'],
    [SMALL, 'a'],
    [3 * SMALL, '€😀'.repeat(SMALL)],
  ].map(([length, end]) => ({ length: Number(length), end: String(end) })),
)('$length letters and a suffix are encoded into an array of the exact size', ({ length, end }) => {
  const pieces = [...('a'.repeat(length).match(/.{1,999}/g) ?? []), end]
  const wanted = Buffer.from(pieces.join(''))
  const rooms: number[] = []
  const bytes = bytesOfText(
    (write) => {
      for (const piece of pieces) write(piece)
    },
    (count) => rooms.push(count),
  )
  expect([wanted.equals(bytes), bytes.buffer.byteLength]).toEqual([true, wanted.length])
  expect(rooms).toEqual(wanted.length > SMALL ? [wanted.length] : [])
})

test('a large store round-trips through a snapshot', () => {
  const store = new V2Store()
  for (let at = 0; at < 60; at++) {
    const value = `${at}<"é\\😀\udc80`.repeat(1000)
    store.set({ path: `/1/${at % 40}`, nowMs: 0, value, isDirectory: false })
  }
  const saved = store.saveNoCopy()
  const read = new V2Store()
  expect([saved.length > 1024 ** 2, read.recover(saved).kind]).toEqual([true, 'recovered'])
  expect(Buffer.compare(read.saveNoCopy(), saved)).toBe(0)
})

test('an event whose values are written separately has the same JSON', () => {
  const file = { key: '/1/<a>', dir: false, ttlSeconds: 0, modifiedIndex: 3, createdIndex: 2 }
  const long = { ...file, value: 'v'.repeat(20_000) }
  const nodes: readonly V2NodeView[] = [
    file,
    long,
    { ...file, value: '' },
    { ...file, value: '<\udc80é'.repeat(10_000) },
    { ...long, expirationNs: 5n, ttlSeconds: 7 },
    { ...long, modifiedIndex: 0, createdIndex: 0 },
    { ...long, key: '' },
  ]
  for (const node of nodes) {
    for (const prevNode of [undefined, ...nodes]) {
      const event = { action: 'set', node, prevNode, etcdIndex: 3, refresh: node === long } as const
      const pieces: string[] = []
      writeFileEvent(event, (piece) => pieces.push(piece))
      expect(pieces.join('')).toBe(encodeV2Event(event, '', new Quoter('kept')))
    }
  }
})
