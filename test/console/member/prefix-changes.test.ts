// Goal: many keys are copied, moved and restored without a loss, and nothing that others changed meanwhile is overwritten.
// Method: a small store with all its revisions in place of the member.
import { expect, test } from 'vitest'
import { copyPrefix, diffSince, restorePrefix } from '../../../console/member/prefix-changes.js'
import { SmallStore } from './small-store.js'

const { signal } = new AbortController()

test('keys are copied, and moved with their leases, only to names that are free', async () => {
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
    /meanwhile|exist/,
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

test('a prefix becomes what it was at a revision', async () => {
  const store = new SmallStore()
  const place = { calls: store.calls, signal, prefix: 'a/' }
  for (let at = 0; at < 250; at++) store.set(`a/${at}`, 'x'.repeat(at * 40))
  store.set('z', 'elsewhere')
  const before = store.all()
  const revision = String(store.revision)
  for (let at = 0; at < 200; at++) store.set(`a/${at}`, undefined)
  store.set('a/200', 'changed')
  store.set('a/new', 'newer')
  const difference = await diffSince(place, revision)
  expect([difference.deleted.size, difference.changed.size, difference.created.size]).toEqual([
    200, 1, 1,
  ])
  expect(await restorePrefix(place, difference, false)).toBe(201)
  expect(store.all()).toEqual({ ...before, 'a/new': 'newer' })
  expect(await restorePrefix(place, await diffSince(place, revision), true)).toBe(
    // Those that were created again have other revisions, and the same values.
    202,
  )
  expect(store.all()).toEqual(before)
  expect(Math.max(...store.transactions.map(({ success }) => success.length))).toBe(100)
})

test('a key that was changed meanwhile is left as it is', async () => {
  const store = new SmallStore()
  const place = { calls: store.calls, signal, prefix: 'a' }
  store.set('a', 'old')
  const revision = String(store.revision)
  store.set('a', undefined)
  const difference = await diffSince(place, revision)
  store.set('a', 'theirs')
  await expect(restorePrefix(place, difference, true)).rejects.toThrow('changed meanwhile')
  expect(store.all()).toEqual({ a: 'theirs' })
})
