// Goal: a damaged table ends a walk over it at once: its checksums are verified beside the walk, and what they say must be
// reported. Method: blocks of garbage, and lengths that no entry has.
import { expect, test } from 'vitest'
import { SortedRun } from '../../../../src/platform/leveldb/format/sorted-run.js'
import { Writer } from '../../../../src/wire/writer.js'

function firstOf(bytes: Uint8Array): boolean {
  const blocks = [{ bytes, at: 0, end: bytes.length }]
  return new SortedRun({ next: () => blocks.pop(), close: () => undefined }).next()
}

/** An entry's head and some bytes behind it: what is shared, own bytes of the key, the value. */
function entry(...lengths: readonly number[]): Uint8Array {
  const writer = new Writer()
  for (const length of lengths) writer.uint32(length)
  writer.raw(new Uint8Array(20))
  return writer.view()
}

test('an entry within its block is read', () => {
  expect(firstOf(entry(0, 12, 8))).toBe(true)
})

test.each([
  { name: 'lengths without an end', bytes: new Uint8Array(64).fill(0xff) },
  { name: 'a key of a gigabyte', bytes: entry(0, 2 ** 30, 0) },
  { name: 'a gigabyte shared with no key', bytes: entry(2 ** 30, 12, 0) },
  { name: 'a value behind the end', bytes: entry(0, 12, 9) },
  { name: 'a key without its tail', bytes: entry(0, 7, 0) },
])('damage is an error: $name', ({ bytes }) => {
  expect(() => firstOf(bytes)).toThrow(RangeError)
})
