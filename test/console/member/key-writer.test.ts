// Goal: after a lost response, a write reports what really happened. Method: a small fake store
// that loses one request or response, with another client writing before the repetition.
import { expect, test } from 'vitest'
import { KeyWriter } from '../../../console/member/key-writer.js'
import { CallFailure } from '../../../console/member/member-client.js'
import { SmallStore } from './small-store.js'

/** A store with the key `k` at revision 2. `theirs` are the values that another client writes. */
function losing(hook: 'beforeWrite' | 'afterWrite', theirs: readonly (string | undefined)[]) {
  const store = new SmallStore()
  store.set('k', 'old')
  store[hook] = () => {
    store[hook] = () => undefined
    for (const value of theirs) store.set('k', value)
    throw new CallFailure('unreachable', 'The member is not responding.')
  }
  return { store, writer: new KeyWriter(store.calls) }
}

const MINE = { value: 'mine', seenRevision: '2' }

test.each([
  ['beforeWrite', [], { kind: 'written', revision: '3' }, 'mine'],
  ['afterWrite', [], { kind: 'written', revision: '3' }, 'mine'],
  ['afterWrite', ['a', 'b'], { kind: 'written', revision: '3' }, 'b'],
  ['beforeWrite', ['a', 'b'], { kind: 'changed' }, 'b'],
] as const)('a save that fails %s, with later writes %j', async (hook, theirs, outcome, value) => {
  const { store, writer } = losing(hook, theirs)
  expect(await writer.put('k', MINE)).toMatchObject(outcome)
  expect(store.all()).toEqual({ k: value })
})

test('a save that has left no trace has an unknown outcome', async () => {
  const { writer } = losing('afterWrite', [undefined])
  await expect(writer.put('k', MINE)).rejects.toThrow('The outcome is unknown.')
  expect(await writer.put('k', MINE)).toEqual({ kind: 'changed', now: undefined })
})

test('a creation recognizes its lost attempt, but not a key that had the same value', async () => {
  const { writer } = losing('afterWrite', [])
  const creation = { value: 'old', seenRevision: '0' }
  expect(await writer.put('new', creation)).toEqual({ kind: 'written', revision: '3' })
  expect(await writer.put('k', creation)).toMatchObject({ kind: 'changed' })
})

test.each([
  ['afterWrite', [undefined], {}],
  ['beforeWrite', [], { k: 'mine' }],
] as const)('a creation that fails %s, with later writes %j, applies once', async (hook, theirs, all) => {
  const { store, writer } = losing(hook, theirs)
  store.set('k', undefined)
  const outcome = await writer.put('k', { value: 'mine', seenRevision: '0' })
  expect([outcome, store.all()]).toEqual([{ kind: 'written', revision: '4' }, all])
})

test('a lost rejection is not taken for a creation', async () => {
  const older = losing('afterWrite', []).writer.put('k', { value: 'old', seenRevision: '0' })
  expect(await older).toMatchObject({ kind: 'changed' })
  const { writer } = losing('beforeWrite', [undefined, 'mine'])
  const leased = writer.put('k', { value: 'mine', seenRevision: '0', lease: '7' })
  expect(await leased).toMatchObject({ kind: 'changed' })
})

test('a cancelled save is not repeated', async () => {
  const { store } = losing('beforeWrite', [])
  const cancelling = new AbortController()
  const saving = new KeyWriter(store.calls, cancelling.signal).put('k', MINE)
  cancelling.abort()
  await expect(saving).rejects.toThrow('The outcome is unknown.')
  expect(store.all()).toEqual({ k: 'old' })
})

test.each([
  ['afterWrite', [], true, {}],
  ['afterWrite', ['again'], true, { k: 'again' }],
  ['beforeWrite', ['theirs'], false, { k: 'theirs' }],
] as const)('a deletion that fails %s, with later writes %j', async (hook, theirs, isGone, all) => {
  const { store, writer } = losing(hook, theirs)
  expect(await writer.delete('k', '2')).toBe(isGone)
  expect(store.all()).toEqual(all)
})
