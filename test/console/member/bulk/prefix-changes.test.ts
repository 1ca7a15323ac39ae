// Goal: many keys are copied and moved without loss, concurrent changes are never overwritten, and
// a repeated action finishes the first one. Method: a small fake store with all revisions.
import { expect, test } from 'vitest'
import { selectKeys } from '../../../../console/member/bulk/key-selection.js'
import { copySelection } from '../../../../console/member/bulk/prefix-copy.js'
import { deleteSelection } from '../../../../console/member/bulk/prefix-delete.js'
import { RepeatingCalls } from '../../../../console/member/lost-response.js'
import { CallFailure } from '../../../../console/member/member-client.js'
import { SmallStore } from '../small-store.js'

const { signal } = new AbortController()

/** `meanwhile` runs between the count and the confirmation. */
async function transfer(
  store: SmallStore,
  request: Readonly<{ prefix: string; target: string; isMove: boolean; meanwhile?: () => void }>,
) {
  const calls = new RepeatingCalls(store.calls, { timeoutMs: 0 })
  const options = { ...request, calls, signal, onProgress: () => undefined }
  const selection = await selectKeys({ prefix: request.prefix }, options)
  request.meanwhile?.()
  return copySelection(selection, options)
}

test('a copy drops leases, a move keeps them, and neither overwrites a key', async () => {
  const store = new SmallStore()
  store.set('a/1', 'one', '7')
  store.set('a/2', 'two')
  store.set('ab', 'other')
  const to = (target: string, isMove: boolean) => transfer(store, { prefix: 'a/', target, isMove })
  expect(await to('b/', false)).toMatchObject({ written: 2 })
  const copies = { ab: 'other', 'b/1': 'one', 'b/2': 'two' }
  expect(store.all()).toEqual({ 'a/1': 'one', 'a/2': 'two', ...copies })
  expect(store.leaseOf('b/1')).toBeUndefined()
  await expect(to('b/', true)).rejects.toThrow('2 target keys already exist: b/1, b/2')
  store.set('d/2', 'theirs')
  await expect(to('d/', false)).rejects.toThrow('1 target key already exists: d/2')
  expect(await to('c/', true)).toMatchObject({ written: 2 })
  expect(store.all()).toEqual({ ...copies, 'c/1': 'one', 'c/2': 'two', 'd/2': 'theirs' })
  expect(store.leaseOf('c/1')).toBe('7')
})

test('a move leaves the keys that were created after the count', async () => {
  const store = new SmallStore()
  store.set('a/1', 'old')
  const meanwhile = (): void => {
    store.set('a/1', 'updated')
    store.set('a/2', 'unseen')
  }
  const report = await transfer(store, { prefix: 'a/', target: 'b/', isMove: true, meanwhile })
  expect(report).toEqual({ written: 1, atTarget: 0, newer: 1 })
  expect(store.all()).toEqual({ 'a/2': 'unseen', 'b/1': 'updated' })
})

test('a move that could not be repeated, or that would leave no name, is rejected', async () => {
  const store = new SmallStore()
  for (const key of ['m/old/a', 'm/old/old/x']) store.set(key, '')
  await expect(transfer(store, { prefix: 'm/old/', target: 'm/', isMove: true })).rejects.toThrow(
    'Nothing was moved, because m/old/old/x would become m/old/x',
  )
  await expect(transfer(store, { prefix: 'm/old/a', target: '', isMove: true })).rejects.toThrow(
    'would get an empty name',
  )
  expect(Object.keys(store.all())).toEqual(['m/old/a', 'm/old/old/x'])
})

/** 150 keys, which take three transactions to move and two to copy. */
function manyKeys(target = 'new/', isMove = true) {
  const store = new SmallStore()
  for (let at = 100; at < 250; at++) store.set(`old/${at}`, 'x')
  const move = () => transfer(store, { prefix: 'old/', target, isMove })
  const moved = () => Object.keys(store.all()).filter((key) => key.startsWith(target))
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
  store.beforeWrite = () => store.set('old/170', 'theirs')
  await expect(move()).rejects.toThrow(
    '64 of 150 keys were moved, up to new/163. Cause: Another client has changed',
  )
  expect([moved().length, moved().at(-1)]).toEqual([64, 'new/163'])
  store.beforeWrite = () => undefined
  expect(await move()).toMatchObject({ written: 86 })
  expect(store.all()['new/170']).toBe('theirs')
})

test.each([
  ['move', 'new/', 64],
  ['move', 'old/sub/', 64],
  ['copy', 'new/', 128],
  ['copy', 'old/sub/', 128],
])('a %s to %s reports keys in doubt, and a repetition finishes it', async (kind, to, count) => {
  const { store, move, moved } = manyKeys(to, kind === 'move')
  store.afterWrite = () => {
    throw new CallFailure('unreachable', 'The member is not responding.')
  }
  await expect(move()).rejects.toThrow(`The outcome for the next ${count} keys is unknown.`)
  store.afterWrite = () => undefined
  expect(await move()).toMatchObject({ written: 150 - count })
  expect(moved()).toEqual(Array.from({ length: 150 }, (_, at) => `${to}${100 + at}`))
})

test.each([
  [false, [], ['a', 'b', 'd']],
  [true, ['a', 'b'], ['d']],
])('a deletion by value (ignores updates: %s) deletes %j', async (ignoresUpdates, gone, left) => {
  const store = new SmallStore()
  for (const key of 'abc') store.set(key, 'stale')
  store.set('d', 'fresh')
  const calls = new RepeatingCalls(store.calls)
  const options = { calls, signal, ignoresUpdates, onProgress: () => undefined }
  const search = { text: 'stale', searched: 'values' } as const
  const selection = await selectKeys({ prefix: '', search }, options)
  for (const key of 'bd') store.set(key, 'stale again')
  store.set('c', undefined)
  expect((await deleteSelection(selection, options)).count).toBe(gone.length)
  expect(Object.keys(store.all())).toEqual(left)
})

test('a deletion whose response is lost reports its own revision', async () => {
  const store = new SmallStore()
  store.set('a', 'stale')
  store.afterWrite = () => {
    store.afterWrite = () => undefined
    store.set('b', 'theirs')
    throw new CallFailure('unreachable', 'The member is not responding.')
  }
  const revisions: number[] = []
  const onCommit = (revision: number) => revisions.push(revision)
  const calls = new RepeatingCalls(store.calls)
  const options = { calls, signal, ignoresUpdates: false, onProgress: () => undefined, onCommit }
  const search = { text: 'stale', searched: 'values' } as const
  await deleteSelection(await selectKeys({ prefix: '', search }, options), options)
  expect(revisions).toEqual([3])
})
