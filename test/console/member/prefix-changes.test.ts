// Goal: many keys are copied and moved without loss, and concurrent changes are never
// overwritten. Method: a small fake store with all revisions.
import { expect, test } from 'vitest'
import { CallFailure } from '../../../console/member/member-client.js'
import { copyPrefix } from '../../../console/member/prefix-copy.js'
import { SmallStore } from './small-store.js'

const { signal } = new AbortController()

test('a copy drops leases, a move keeps them, and neither overwrites a key', async () => {
  const store = new SmallStore()
  const { calls } = store
  store.set('a/1', 'one', '7')
  store.set('a/2', 'two')
  store.set('ab', 'other')
  const place = { calls, signal, prefix: 'a/' }
  expect(await copyPrefix({ ...place, target: 'b/', isMove: false })).toBe(2)
  expect(store.all()).toEqual({
    'a/1': 'one',
    'a/2': 'two',
    ab: 'other',
    'b/1': 'one',
    'b/2': 'two',
  })
  expect(store.leaseOf('b/1')).toBeUndefined()
  await expect(copyPrefix({ ...place, target: 'b/', isMove: true })).rejects.toThrow(
    '2 target keys already exist: b/1, b/2',
  )
  await expect(copyPrefix({ ...place, target: 'a/', isMove: true })).rejects.toThrow(/already/)
  expect(await copyPrefix({ ...place, target: 'c/', isMove: true })).toBe(2)
  expect(store.all()).toEqual({
    ab: 'other',
    'b/1': 'one',
    'b/2': 'two',
    'c/1': 'one',
    'c/2': 'two',
  })
  expect(store.leaseOf('c/1')).toBe('7')
})

/** 120 keys, which take three transactions to move. */
function manyKeys() {
  const store = new SmallStore()
  for (let at = 100; at < 220; at++) store.set(`old/${at}`, 'x')
  const move = () =>
    copyPrefix({ calls: store.calls, signal, prefix: 'old/', target: 'new/', isMove: true })
  const moved = () => Object.keys(store.all()).filter((key) => key.startsWith('new/'))
  return { store, move, moved }
}

test('a move writes nothing if any target key exists', async () => {
  const { store, move, moved } = manyKeys()
  store.set('new/219', 'theirs')
  await expect(move()).rejects.toThrow(
    'Nothing was moved, because 1 target key already exists: new/219.',
  )
  expect(moved()).toEqual(['new/219'])
})

test('a move that stops halfway says which keys moved, and can be repeated', async () => {
  const { store, move, moved } = manyKeys()
  store.beforeWrite = () => store.set('old/160', 'theirs')
  await expect(move()).rejects.toThrow(
    '50 of 120 keys were moved: all keys up to and including old/149 (now new/149). The remaining keys were not moved.',
  )
  expect([moved().length, moved().at(-1)]).toEqual([50, 'new/149'])
  store.beforeWrite = () => undefined
  expect(await move()).toBe(70)
  expect(store.all()['new/160']).toBe('theirs')
})

test('a move says which keys are in doubt after a lost response', async () => {
  const { store, move, moved } = manyKeys()
  store.beforeWrite = () => {
    if (moved().length > 0) throw new CallFailure('unreachable', 'The member is not responding.')
  }
  await expect(move()).rejects.toThrow(
    'The next 50 keys, up to old/199, were either all moved or not at all',
  )
})
