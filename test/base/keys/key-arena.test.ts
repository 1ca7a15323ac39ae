// Goal: the arena returns and orders its keys like strings, keeps lists valid, and releases pages.
// Method: seeded random additions and deletions with tiny pages, compared with a Map.
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { bytesFromLatin1 } from '../../../src/base/bytes/latin1.js'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'
import { KeyArena } from '../../../src/base/keys/key-arena.js'
import type { KeyList } from '../../../src/base/keys/key-list.js'
import { KeyProbe } from '../../../src/base/keys/key-record.js'
import { arenaOf } from './named-slots.js'

const PAGE_BYTES = 256
const useTinyPages = () =>
  setSimulationSeam({ buggify: () => false, mark: () => undefined, threshold: () => PAGE_BYTES })
afterEach(() => setSimulationSeam(undefined))

const unit = fc.constantFrom('\0', 'a', '\x80', '\xff')
const key = fc.oneof(
  { weight: 9, arbitrary: fc.string({ unit, maxLength: 9 }) },
  { weight: 1, arbitrary: fc.string({ unit, maxLength: 300, size: 'max' }) },
)

test('matches a Map, and a list keeps the keys that it was made of', () => {
  useTinyPages()
  const steps = fc.array(fc.tuple(fc.nat(60), key), { maxLength: 400, size: 'max' })
  fc.assert(
    fc.property(steps, (all) => {
      const arena = new KeyArena()
      const model = new Map<number, string>()
      const lists: [KeyList, string[]][] = []
      for (const [at, [slot, text]] of all.entries()) {
        if (model.delete(slot)) arena.delete(slot)
        else {
          model.set(slot, text)
          arena.add(slot, text)
        }
        if (at % 40 === 0) lists.push([arena.list([...model.keys()]), [...model.values()]])
      }
      const slots = [...Array(61).keys()]
      expect(slots.map((slot) => arena.keyOf(slot))).toEqual(
        slots.map((slot) => model.get(slot) ?? ''),
      )
      for (const [list, keys] of lists) expect([...list]).toEqual(keys)
      const bytes = [...model.values()].reduce((sum, { length }) => sum + length + 11, 0)
      expect(arena.allocatedBytes).toBeLessThan(2.3 * bytes + 3 * PAGE_BYTES)
    }),
    { numRuns: 30 },
  )
})

test('compares, searches and copies keys bytewise', () => {
  const probe = new KeyProbe()
  fc.assert(
    fc.property(fc.uniqueArray(key), key, (keys, wanted) => {
      const arena = arenaOf(keys.sort())
      for (const [slot, text] of keys.entries()) {
        const order = Math.sign(arena.compare(slot, probe.load(wanted)))
        expect(order).toBe(Number(text > wanted) - Number(text < wanted))
        const target = new Uint8Array(text.length + 4)
        expect(target.slice(1, arena.copyTo(slot, target, 1))).toEqual(bytesFromLatin1(text))
      }
      const below = keys.filter((text) => text < wanted).length
      const list = arena.list([...keys.keys()])
      expect([list.lowerBound(wanted), list.keyAt(below)]).toEqual([below, keys[below]])
    }),
    { numRuns: 50 },
  )
})

test('a probe takes a key of any length', () => {
  const long = 'x'.repeat(100_000)
  expect(arenaOf([long]).compare(0, new KeyProbe().load(long))).toBe(0)
})

test('deleted keys among live ones give their memory back', () => {
  useTinyPages()
  const arena = arenaOf(Array.from({ length: 3000 }, (_, at) => `key${10_000 + at}`))
  const before = arena.allocatedBytes
  for (let slot = 0; slot < 3000; slot += 3) arena.delete(slot)
  expect(arena.allocatedBytes / before).toBeLessThan(0.7)
})

test('keys that are deleted in their order release their pages without being moved', () => {
  useTinyPages()
  const keys = Array.from({ length: 1000 }, (_, at) => `key${at}`)
  const arena = arenaOf(keys)
  let moved = 0
  const views = keys.map((_, slot) => arena.viewOf(slot))
  for (const slot of keys.keys()) {
    if (arena.viewOf(slot) !== views[slot]) moved++
    arena.delete(slot)
  }
  expect([moved, arena.allocatedBytes]).toEqual([0, PAGE_BYTES])
})
