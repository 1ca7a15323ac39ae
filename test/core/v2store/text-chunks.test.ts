// Goal: text is encoded into chunks without losing a byte. Method: text around the size of a chunk,
// with characters of one to four bytes at the boundary.
import { expect, test } from 'vitest'
import { Quoter } from '../../../src/base/format/go-json.js'
import { encodeV2Event, type V2NodeView, writeFileEvent } from '../../../src/core/v2store/event.js'
import { TextChunks } from '../../../src/core/v2store/text-chunks.js'

const CHUNK = 1024 ** 2

test.each([
  { length: 10, end: '', count: 1 },
  { length: CHUNK - 4, end: '😀', count: 1 },
  { length: CHUNK - 3, end: '😀', count: 2 },
  { length: CHUNK - 1, end: 'é', count: 2 },
  { length: CHUNK, end: '€😀'.repeat(200_000), count: 3 },
])('$length letters and a suffix are encoded into $count chunks', ({ length, end, count }) => {
  const texts = [...('a'.repeat(length).match(/.{1,999}/g) ?? []), end]
  const out = new TextChunks()
  const chunks: Uint8Array[] = []
  for (const text of texts) {
    out.write(text)
    for (const chunk of out.fullChunks()) chunks.push(chunk.slice())
  }
  for (const chunk of out.lastChunks()) chunks.push(chunk.slice())
  const isEqual = Buffer.concat(chunks).equals(Buffer.from(texts.join('')))
  expect([isEqual, chunks.length]).toEqual([true, count])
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
