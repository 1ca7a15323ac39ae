// Goal: a merge takes adjacent sealed segments that are worth rewriting and fit into one. Method: segments of 100 bytes,
// written as "live/garbage"; a star marks the open one.
import { expect, test } from 'vitest'
import { isMostlyGarbage, planMerge } from '../../../src/store/segments/merge-plan.js'
import { INDEX_BYTES_MAX } from '../../../src/store/segments/segment-index.js'

function planned(layout: string, indexBytes = 1, budgetBytes?: number): string {
  const segments = layout.split(' ').map((text, at) => {
    const [liveBytes = 0, garbageBytes = 0] = text.split(/[/*]/).map(Number)
    const index = text.endsWith('*') ? undefined : { bytes: indexBytes, checksum: 0 }
    const rowCount = liveBytes + garbageBytes
    return { at, liveBytes, garbageBytes, garbageCount: garbageBytes, rowCount, index }
  })
  return planMerge(segments, 100, isMostlyGarbage, budgetBytes)
    .map(({ at }) => at)
    .join(' ')
}

test.each([
  ['100/0 51/49 0/90*', ''],
  ['100/0 50/50 100/0', '1'],
  ['40/60 40/60 40/60', '0 1'],
  ['40/60 0/100 0/100 10/90 0/100', '1 2'],
  ['100/0 5/0 30/70 5/0 60/0', '1 2 3'],
  ['5/0 100/0 5/0', ''],
  ['100/0 5/0 5/0 5/0*', '1 2'],
  ['150/150 30/70', '0'],
])('of the segments %s, those at "%s" are merged', (layout, wanted) => {
  expect(planned(layout)).toBe(wanted)
})

test('segments with little data but a full index are not small', () => {
  expect(planned('5/0 5/0 5/0', INDEX_BYTES_MAX)).toBe('')
})

test.each([
  ['40/60 40/60', 50, '0'],
  ['40/60 100/0 20/80', 30, '2'],
  ['40/60 0/100', 0, '1'],
  ['5/0 5/0', 9, ''],
])('of the segments %s, with %i bytes of free space, those at "%s" are merged', (layout, bytes, wanted) => {
  expect(planned(layout, 0, bytes)).toBe(wanted)
})
