// Goal: slots are sorted by key. Method: random keys and worst cases for radix sort, compared with
// Array.sort.

import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { sortedSlots } from '../../../../src/core/mvcc/key-index/sorted-slots.js'
import { arenaOf } from '../../../base/keys/named-slots.js'

function check(keys: readonly string[]): void {
  const sorted = [...sortedSlots(arenaOf(keys), keys.length)].map((slot) => keys[slot])
  expect(sorted).toEqual([...keys].sort())
}

test('sorts any keys', () => {
  const character = fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code))
  const few = fc.constantFrom('\0', 'a', '\xff')
  for (const unit of [character, few]) {
    const key = fc.string({ unit, maxLength: 12 })
    fc.assert(fc.property(fc.uniqueArray(key, { maxLength: 400 }), check), { numRuns: 60 })
  }
})

test('sorts keys that are prefixes of each other, and keys with long common prefixes', () => {
  check(Array.from({ length: 200 }, (_, at) => 'a'.repeat((at * 7) % 200)))
  check(Array.from({ length: 200 }, (_, at) => `${'x'.repeat(50)}${at}${'\0'.repeat(at % 5)}`))
  const names = Array.from({ length: 1000 }, (_, at) => `/registry/${at % 7}/${at % 31}/${at}`)
  check(names.toReversed())
  check([])
  check([''])
})

test('reads each key only a few times, despite long common prefixes', () => {
  const keys = Array.from(
    { length: 2000 },
    (_, at) => `${'x'.repeat(90)}${1000 + ((at * 7) % 2000)}`,
  )
  const arena = arenaOf(keys)
  const reads = vi.spyOn(arena, 'viewOf')
  sortedSlots(arena, keys.length)
  expect(reads.mock.calls.length / keys.length).toBeLessThan(10)
})
