// Goal: the memory policy keeps the thresholds of the manual, and never forces a long or needless
// pause. Method: random measurements, compared with the documented numbers.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  collectionFor,
  isHeapFull,
  isProcessFull,
  isTooLarge,
  type Occasion,
  usedShareOf,
} from '../../../src/server/memory/memory-policy.js'

const MIB = 1024 ** 2
/** A percentage that is never exactly at a threshold. */
const percent = fc.nat(120).map((whole) => whole + 0.5)
const measurement = fc
  .record({
    limit: fc.integer({ min: 160, max: 65_536 }),
    heapLimit: fc.integer({ min: 64, max: 4096 }),
    used: percent,
    heap: percent,
    canForceCollections: fc.boolean(),
  })
  .map(({ limit, heapLimit, used, heap, canForceCollections }) => ({
    used,
    heap,
    limitBytes: limit * MIB,
    usedBytes: (limit * MIB * used) / 100,
    heapBytesMax: heapLimit * MIB,
    heapBytes: (heapLimit * MIB * heap) / 100,
    canForceCollections,
  }))
const occasion: fc.Arbitrary<Occasion> = fc.oneof(
  fc.record({
    kind: fc.constant('sample'),
    isMajorDue: fc.boolean(),
    isHeapFull: fc.boolean(),
    requestBytes: fc.nat(MIB / 4),
  }),
  fc.record({ kind: fc.constant('headroom'), lowestBytes: fc.nat(160 * MIB) }),
  fc.record({ kind: fc.constant('allocation'), bytes: fc.nat(4 * MIB) }),
  fc.record({ kind: fc.constantFrom('pause', 'idle') }),
)
const runs = { numRuns: 8000 }

test('a shortage begins above 85% of the limit, and ends 5% below that', () => {
  fc.assert(
    fc.property(measurement, (use) => {
      expect([false, true].map((was) => isProcessFull(use, was))).toEqual([
        use.used > 85,
        use.used > 80,
      ])
      expect(isTooLarge(use, 0)).toBe(use.used > 85)
      expect(usedShareOf(use) > 1).toBe(use.used > 85 || use.heap > 75)
    }),
    runs,
  )
})

test('the heap is full from 75% down to 70%, or above 90% if it cannot be collected', () => {
  fc.assert(
    fc.property(measurement, (use) => {
      const isCollected = use.canForceCollections && use.heapBytes <= 512 * MIB
      const thresholds = isCollected ? [75, 70] : [90, 90]
      expect([false, true].map((was) => isHeapFull(use, was))).toEqual(
        thresholds.map((at) => use.heap > at),
      )
    }),
    runs,
  )
})

test('only a small heap is collected whole, and only if memory is nearly used up or idle', () => {
  fc.assert(
    fc.property(measurement, occasion, (use, why) => {
      const [young, whole] = [collectionFor(why, 'young', use), collectionFor(why, 'whole', use)]
      if (!use.canForceCollections) expect([young, whole]).toEqual([undefined, undefined])
      expect([undefined, 'minor']).toContain(young)
      if (whole === 'compact') expect([why.kind, use.heapBytes < 64 * MIB]).toEqual(['idle', true])
      if (whole !== 'major') return
      expect(use.heapBytes).toBeLessThanOrEqual(512 * MIB)
      expect(use.used > 80 || use.heap > 70).toBe(true)
      if (why.kind === 'sample') expect(why.isMajorDue || !why.isHeapFull).toBe(true)
    }),
    runs,
  )
})

test('a sample collects the heap before garbage can start a shortage', () => {
  fc.assert(
    fc.property(measurement, (use) => {
      const isNeeded =
        use.canForceCollections && use.heapBytes <= 512 * MIB && (use.used > 85 || use.heap > 75)
      const why = { kind: 'sample', isMajorDue: true, isHeapFull: false, requestBytes: 0 } as const
      expect(collectionFor(why, 'whole', use)).toBe(isNeeded ? 'major' : undefined)
    }),
    runs,
  )
})

test('reserved memory counts toward a shortage, but does not stop collections in the headroom', () => {
  const use = {
    ...{ limitBytes: 512 * MIB, reservedBytes: 80 * MIB },
    ...{ heapBytes: 30 * MIB, heapBytesMax: 256 * MIB, canForceCollections: true },
  }
  expect(isProcessFull({ ...use, usedBytes: 370 * MIB }, false)).toBe(true)
  const check = { kind: 'headroom', lowestBytes: 370 * MIB } as const
  expect(collectionFor(check, 'whole', { ...use, usedBytes: 480 * MIB })).toBe('major')
})
