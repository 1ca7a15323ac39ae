// Goal: the table finds exactly the keys that were added. Method: seeded random additions and
// removals, compared with a Map.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyArena } from '../../../../src/base/keys/key-arena.js'
import { type HashSeed, SlotTable } from '../../../../src/core/mvcc/key-index/slot-table.js'
import { arenaOf } from '../../../base/keys/named-slots.js'

function filled(
  keys: readonly string[],
  count = keys.length,
  seed?: HashSeed,
  arena = arenaOf(keys),
): SlotTable {
  const table = new SlotTable(arena, seed)
  for (const [slot, key] of keys.slice(0, count).entries()) {
    table.get(key)
    table.addLastLookup(slot)
  }
  return table
}

test.each([
  undefined,
  { low: 0, high: 0 },
  { low: 0x89ab_cdef, high: -1 },
])('matches a Map under random additions and removals, with seed %o', (seed) => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat({ max: 400 }), fc.boolean())), (steps) => {
      const keys: string[] = []
      const arena = new KeyArena()
      const table = new SlotTable(arena, seed)
      const present = new Map<string, number>()
      for (const [at, isAdded] of steps) {
        // Lengths of all remainders, bytes above 127 and zeros.
        const key = `${'\0\xff'.repeat(at % 3)}${at.toString(36)}`
        const slot = table.get(key)
        expect(slot).toBe(present.get(key) ?? -1)
        if (isAdded && slot < 0) {
          arena.add(keys.push(key) - 1, key)
          table.addLastLookup(keys.length - 1)
          present.set(key, keys.length - 1)
        } else if (!isAdded && slot >= 0) {
          table.delete(slot)
          present.delete(key)
        }
      }
      const absent = keys.filter((key) => !present.has(key))
      for (const key of absent) expect(table.get(key)).toBe(-1)
      for (const [key, slot] of present) expect(table.get(key)).toBe(slot)
    }),
    { numRuns: 100 },
  )
})

test('grows to many keys and shrinks to none', () => {
  const keys = Array.from({ length: 5000 }, (_, at) => `some/key/${at * 7919}`)
  const table = filled(keys)
  expect(keys.every((key, slot) => table.get(key) === slot)).toBe(true)
  expect(table.get('some/key/x')).toBe(-1)
  for (let slot = 0; slot < keys.length; slot += 2) table.delete(slot)
  expect(keys.every((key, slot) => table.get(key) === (slot % 2 === 0 ? -1 : slot))).toBe(true)
  for (let slot = 1; slot < keys.length; slot += 2) table.delete(slot)
  expect(keys.every((key) => table.get(key) === -1)).toBe(true)
  expect(() => table.delete(0)).toThrow('present')
})

/** With this seed, both keys of each pair have the same HalfSipHash-1-3. */
const SEED = { low: 0x0102_0304, high: 0x0506_0708 }

test.each([
  ['22f27297', '4f0130868f'],
  ['0eca2718a', '851d07bcc08'],
])('%s and %s collide under one seed only, and are distinguished', (one, other) => {
  /** Keys are compared only where their hashes are equal. */
  const collide = (seed: typeof SEED): boolean => {
    const arena = arenaOf([one])
    const table = filled([one], 1, seed, arena)
    expect(table.get(other)).toBe(-1)
    arena.delete(0)
    arena.add(0, other)
    return table.get(other) === 0
  }
  expect([SEED, { ...SEED, low: 1 }, { ...SEED, high: 1 }].map(collide)).toEqual([
    true,
    false,
    false,
  ])
  const table = filled([one, other], 2, SEED)
  expect([table.get(one), table.get(other)]).toEqual([0, 1])
  table.delete(0)
  expect([table.get(one), table.get(other)]).toEqual([-1, 1])
})
