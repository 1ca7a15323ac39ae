// Goal: many keys are copied, moved and restored without loss, and concurrent changes are never
// overwritten. Method: a small fake store with all revisions.
import { expect, test } from 'vitest'
import { CallFailure, type MemberClient } from '../../../console/member/member-client.js'
import { copyPrefix } from '../../../console/member/prefix-copy.js'
import { diffSince, restorePrefix } from '../../../console/member/prefix-restore.js'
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

test('a prefix is restored to its state at a revision', async () => {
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
  expect((await restorePrefix(place, difference, false)).count).toBe(201)
  expect(store.all()).toEqual({ ...before, 'a/new': 'newer' })
  expect((await restorePrefix(place, await diffSince(place, revision), true)).count).toBe(
    // Recreated keys have new revisions and the same values.
    202,
  )
  expect(store.all()).toEqual(before)
  expect(Math.max(...store.transactions.map(({ success }) => success.length))).toBe(100)
})

test('a restore does not overwrite a concurrently changed key', async () => {
  const store = new SmallStore()
  const place = { calls: store.calls, signal, prefix: 'a' }
  store.set('a', 'old')
  const revision = String(store.revision)
  store.set('a', undefined)
  const difference = await diffSince(place, revision)
  store.set('a', 'theirs')
  await expect(restorePrefix(place, difference, true)).rejects.toThrow(
    '0 of 1 key were restored. Cause: Another client',
  )
  expect(store.all()).toEqual({ a: 'theirs' })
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

test('a key is restored with its lease, or not at all', async () => {
  const store = new SmallStore()
  const scope = { calls: store.calls, signal, prefix: '' }
  const leases = { alive: '1', expired: '2', expiring: '3', plain: undefined }
  for (const [key, lease] of Object.entries(leases)) store.set(key, 'x', lease)
  const revision = String(store.revision)
  for (const key of Object.keys(leases)) store.set(key, undefined)
  store.expiredLeases.add('2')
  const diff = await diffSince(scope, revision)
  expect(diff.expired).toEqual(['expired'])
  store.expiredLeases.add('3')
  expect(await restorePrefix(scope, diff, false)).toEqual({
    count: 2,
    skipped: ['expired', 'expiring'],
  })
  expect(store.all()).toEqual({ alive: 'x', plain: 'x' })
  expect([store.leaseOf('alive'), store.leaseOf('plain')]).toEqual(['1', undefined])
})

test('a restore of too many keys is rejected at the first response', async () => {
  const call = async () => ({ header: {}, count: '50001' })
  const scope = { calls: { call } as unknown as MemberClient, signal, prefix: '' }
  await expect(diffSince(scope, '7')).rejects.toThrow('at most 50,000 keys')
})
