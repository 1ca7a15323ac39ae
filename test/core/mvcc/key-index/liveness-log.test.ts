// Goal: the count at a past revision is exact, or unknown. Method: random histories, against a
// count of every key.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyIndex } from '../../../../src/core/mvcc/key-index/key-index.js'

function walkedCount(
  index: KeyIndex,
  start: string,
  end: string | undefined,
  main: number,
): number {
  let count = 0
  index.walk(start, end, (slot) => {
    if (index.visibleAt(slot, main) !== 0) count++
    return true
  })
  return count
}

function filled(count: number): KeyIndex {
  const index = new KeyIndex()
  for (let at = 0; at < count; at++) index.put(`k${at}`, 2, at)
  return index
}

const anyKey = fc.nat({ max: 59 }).map((at) => `k${at}`)

test('a corrected count equals the count of every key', () => {
  const anyChange = fc.tuple(fc.constantFrom('put', 'delete', 'delete prefix'), anyKey)
  fc.assert(
    fc.property(fc.array(anyChange), anyKey, fc.option(anyKey), (changes, start, bound) => {
      const index = filled(40)
      for (const [at, [kind, key]] of changes.entries()) {
        const live = index.liveSlots(key, kind === 'delete' ? `${key}\0` : `${key}~`)
        if (kind === 'put') index.put(key, at + 3, 0)
        else if (kind === 'delete prefix') index.deleteMany(live, at + 3, 0)
        else for (const slot of live) index.delete(index.keyOf(slot), slot, at + 3, 0)
      }
      const end = bound ?? undefined
      for (let main = 1; main < changes.length + 3; main++) {
        const known = index.countLiveAt(start, end, main)
        if (main === changes.length + 2) expect(known?.visited).toBe(0)
        if (known !== undefined) expect(known.count).toBe(walkedCount(index, start, end, main))
      }
    }),
  )
})

test('only creations and deletions are visited, and never more than the range has keys', () => {
  const index = filled(100)
  for (let main = 3; main < 1000; main++) index.put('k1', main, 0)
  index.put('other', 1000, 0)
  index.delete('k2', index.slotOf('k2'), 1001, 0)
  expect(index.countLiveAt('k', 'l', 2)).toEqual({ count: 100, visited: 2 })
  expect(index.countLiveAt('k', 'l', 2, 1)).toBeUndefined()
  expect(index.countLiveAt('k99', 'l', 2)).toBeUndefined()
})

test('the count is unknown before the oldest change that is kept', () => {
  const index = filled(40_000)
  for (let at = 0; at < 16_385; at++) index.put(`n${at}`, at + 3, 0)
  expect(index.countLiveAt('', undefined, 2)).toBeUndefined()
  expect(index.countLiveAt('', undefined, 3)).toEqual({ count: 40_001, visited: 16_384 })
})

test('the count is unknown before the last restored revision', () => {
  const index = new KeyIndex()
  for (const main of [2, 3])
    index.restore(`k${main}`, { main, sub: 0, createRevision: main, version: 1, bytes: 10 })
  index.endRestore()
  expect([2, 3].map((main) => index.countLiveAt('', undefined, main)?.count)).toEqual([
    undefined,
    2,
  ])
})
