// Goal: a key tree lists its keys correctly while slots are removed and reused. Method: seeded
// random changes with tiny leaves and pages, compared with a sorted list.
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'
import { KeyArena } from '../../../src/base/keys/key-arena.js'
import { buildNodes } from '../../../src/base/keys/key-nodes.js'
import { KeyTree } from '../../../src/base/keys/key-tree.js'
import { arenaOf } from './named-slots.js'

afterEach(() => setSimulationSeam(undefined))

test('snapshots keep their keys, and skipped ranges are left out exactly', () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\xff'), maxLength: 5 })
  const steps = fc.array(key, { maxLength: 600, size: 'max' })
  fc.assert(
    fc.property(fc.integer({ min: 2, max: 9 }), steps, key, key, (width, toggled, low, high) => {
      setSimulationSeam({
        buggify: () => false,
        mark: () => undefined,
        threshold: (name) => (name === 'keys/page-bytes' ? 128 : width),
      })
      const arena = new KeyArena()
      const tree = new KeyTree(arena)
      const slots = new Map<string, number>()
      const freeSlots: number[] = []
      const snapshots: [Iterable<string> & { length: number }, string[]][] = []
      for (const [at, text] of toggled.entries()) {
        if (at % 50 === 0) snapshots.push([tree.snapshot(), [...slots.keys()].sort()])
        const slot = slots.get(text) ?? freeSlots.pop() ?? at
        if (slots.delete(text)) {
          tree.remove(text, slot)
          arena.delete(slot)
          freeSlots.push(slot)
        } else {
          slots.set(text, slot)
          arena.add(slot, text)
          tree.insert(text, slot)
        }
      }
      const sorted = [...slots.keys()].sort()
      const outside = [...tree.keysOutside((start, end) => start >= low && end <= high)]
      expect(outside).toEqual(sorted.filter((text) => text < low || text >= high))
      expect(tree.countLive(low, high)).toBe(sorted.length - outside.length)
      for (const [text, slot] of slots) {
        tree.remove(text, slot)
        arena.delete(slot)
      }
      expect([tree.liveCount, ...tree.snapshot()]).toEqual([0])
      for (const [snapshot, keys] of snapshots)
        expect([snapshot.length, ...snapshot]).toEqual([keys.length, ...keys])
    }),
    { numRuns: 30 },
  )
})

test('the work of skipping depends on the gaps, not on the keys', () => {
  const keys = Array.from({ length: 100_000 }, (_, at) => String(at).padStart(6, '0'))
  const arena = arenaOf(keys)
  const tree = new KeyTree(
    arena,
    buildNodes(arena, Uint32Array.from(keys.keys()), () => true),
  )
  const gaps = Array.from({ length: 100 }, (_, at) => `${keys[at * 1000]}-`)
  let checkCount = 0
  const outside = tree.keysOutside((start, end) => {
    checkCount++
    return !gaps.some((gap) => start <= gap && gap < end)
  })
  expect([...outside]).toEqual([])
  expect(checkCount).toBeLessThan(gaps.length * 40)
})
