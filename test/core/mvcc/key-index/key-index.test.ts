// Goal: the key index tracks live keys and their create revisions, from writes and from restored
// rows, and drops compacted keys. Method: write, restore and compact a few keys.
import { expect, test, vi } from 'vitest'
import { KeyIndex, NO_SLOT } from '../../../../src/core/mvcc/key-index/key-index.js'
import type { RevisionChains } from '../../../../src/core/mvcc/key-index/revision-chains.js'

function emptyIndex(): KeyIndex {
  const index = new KeyIndex()
  index.endRestore()
  return index
}

/** Each indexed key as `key created/version`, in order, and the number of live keys. */
function shown(index: KeyIndex): [string[], number] {
  const keys: string[] = []
  index.walk('', undefined, (slot) => {
    keys.push(`${index.keyOf(slot)} ${index.createRevision(slot)}/${index.version(slot)}`)
    return true
  })
  return [keys, index.liveCount]
}

/** A row of a key that was created at revision 2; version 0 is a tombstone. */
const row = (main: number, version: number) => ({
  main,
  sub: 0,
  createRevision: 2,
  version,
  bytes: 9,
})

test('a recreated key gets a new create revision and version 1', () => {
  const index = emptyIndex()
  const slot = index.put('a', 2, 0)
  index.put('a', 3, 0)
  expect(shown(index)).toEqual([['a 2/2'], 1])
  index.delete('a', slot, 4, 0)
  expect(shown(index)).toEqual([['a 0/0'], 0])
  index.put('a', 5, 0)
  expect(shown(index)).toEqual([['a 5/1'], 1])
  expect([1, 3, 4].map((main) => index.chains.main(index.visibleAt(slot, main)))).toEqual([0, 3, 0])
  expect([1, 2, 4].map((main) => index.hasRowAt(slot, main))).toEqual([false, true, true])
})

test('a fully compacted key is removed, and its slot is reused', () => {
  const index = emptyIndex()
  const [gone = 0, stays = 0] = ['a', 'b'].map((key, sub) => index.put(key, 2, sub))
  index.delete('a', gone, 3, 0)
  const cuts = vi.spyOn(index.chains as RevisionChains, 'truncate')
  for (const slot of [gone, gone, stays])
    index.compactSlot(slot, { main: 4, keepsTombstone: true }, () => undefined)
  // Neither a free slot nor a key with one revision needs a truncation.
  expect(cuts).toHaveBeenCalledTimes(1)
  expect([index.slotOf('a'), index.keyOf(gone), shown(index)]).toEqual([
    NO_SLOT,
    '',
    [['b 2/1'], 1],
  ])
  expect([index.put('c', 5, 0), index.put('d', 6, 0), index.slotEnd]).toEqual([gone, 2, 3])
})

test('restored rows delete, recreate and add keys', () => {
  const index = new KeyIndex()
  for (const [key, version] of [
    ['b', 1],
    ['c', 0],
    ['d', 1],
    ['e', 0],
  ] as const) {
    index.restore(key, row(2, version))
  }
  expect(index.firstRewriteMain).toBe(0)
  const rows = [
    ['z', 1],
    ['a', 0],
    ['b', 0],
    ['c', 1],
    ['d', 2],
    ['e', 0],
  ] as const
  for (const [at, [key, version]] of rows.entries()) {
    index.restore(key, row(3 + at, version))
  }
  index.endRestore()
  expect(shown(index)).toEqual([['a 0/0', 'b 0/0', 'c 2/1', 'd 2/2', 'e 0/0', 'z 2/1'], 3])
  expect([
    index.firstRewriteMain,
    index.chains.rowBytes(index.liveLink(index.slotOf('z'))),
  ]).toEqual([5, 9])
})
