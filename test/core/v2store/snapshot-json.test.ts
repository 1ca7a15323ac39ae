// Goal: an unreadable v2 snapshot is rejected with the reason, and changes nothing. Method: the
// JSON of a small store, with one value of the wrong type in each case.
import { beforeEach, expect, test } from 'vitest'
import { V2Store } from '../../../src/core/v2store/store.js'
import { savedText } from './replay.js'

type Json = { [key: string]: Json } & { [Symbol.iterator]?: never }
const nowMs = 1_790_000_000_000
const encoder = new TextEncoder()

let store: V2Store
let json: Json
beforeEach(() => {
  store = new V2Store()
  const set = (path: string, more = {}) =>
    store.set({ path, nowMs, value: 'v', isDirectory: false, ...more })
  set('/1/a/b')
  set('/1/a/b', { expirationNs: BigInt(nowMs + 5000) * 1_000_000n })
  set('/1/d', { isDirectory: true, value: 'of no use' })
  json = JSON.parse(savedText(store))
})

const recover = (changed: unknown) => {
  const before = savedText(store)
  const result = store.recover(encoder.encode(JSON.stringify(changed)))
  if (result.kind === 'unreadable') expect(savedText(store)).toBe(before)
  return result.kind === 'unreadable' ? result.reason : result.kind
}

test('a directory is saved with an empty value', () => {
  expect(json.Root?.Children?.['1']?.Children?.d?.Value).toBe('')
  expect(recover(json)).toBe('recovered')
})

test('a snapshot without paths below the root and without expiry times is restored', () => {
  const saved = savedText(store)
  const sparse = saved
    .replaceAll(/"Path":"\/[^"]+",/g, '')
    .replaceAll('"ExpireTime":"0001-01-01T00:00:00Z",', '')
  expect(recover(JSON.parse(sparse))).toBe('recovered')
  expect(savedText(store)).toBe(saved)
})

test('an event without a value is restored without one', () => {
  store.delete({ path: '/1/a/b', nowMs, isDirectory: false, isRecursive: false })
  const saved = savedText(store)
  expect(recover(JSON.parse(saved))).toBe('recovered')
  expect(savedText(store)).toBe(saved)
})

test('a snapshot that is not an object is rejected', () => {
  expect([recover(7), recover([])]).toEqual([
    'the store is not an object',
    'the store is not an object',
  ])
})

const NODE = ['Root', 'Children', '1', 'Children', 'a', 'Children', 'b']
const EVENT = ['WatcherHub', 'EventHistory', 'Queue', 'Events', '1']
test.each<[path: readonly string[], value: unknown, reason: string]>([
  [['Root'], 7, 'a node is not an object'],
  [['Root', 'Path'], '/x', 'Root is not the root directory'],
  [['Root', 'Children'], null, 'Root is not the root directory'],
  [['Root', 'Children'], [], 'Children is not an object'],
  [[...NODE, 'Path'], 7, 'Path is not a string'],
  [[...NODE, 'Path'], '/1/a/c', 'a node is misplaced'],
  [[...NODE, 'Value'], 7, 'Value is not a string'],
  [[...NODE, 'CreatedIndex'], '7', 'CreatedIndex is not a whole number'],
  [[...NODE, 'ModifiedIndex'], 1.5, 'ModifiedIndex is not a whole number'],
  [[...NODE, 'ExpireTime'], 7, 'a time is not a string'],
  [[...NODE, 'ExpireTime'], 'soon', 'a time is not RFC 3339'],
  [['WatcherHub'], null, 'WatcherHub is not an object'],
  [['WatcherHub', 'EventHistory'], 7, 'EventHistory is not an object'],
  [['WatcherHub', 'EventHistory', 'Queue'], 7, 'Queue is not an object'],
  [['WatcherHub', 'EventHistory', 'Queue', 'Events'], [], 'the event history is not a ring'],
  [['WatcherHub', 'EventHistory', 'Queue', 'Front'], 1000, 'the event history is not a ring'],
  [['WatcherHub', 'EventHistory', 'Queue', 'Back'], -1, 'the event history is not a ring'],
  [['WatcherHub', 'EventHistory', 'Queue', 'Size'], 'x', 'Size is not a whole number'],
  [['WatcherHub', 'EventHistory', 'Queue', 'Capacity'], 'x', 'Capacity is not a whole number'],
  [['WatcherHub', 'EventHistory', 'StartIndex'], 'x', 'StartIndex is not a whole number'],
  [['WatcherHub', 'EventHistory', 'LastIndex'], 'x', 'LastIndex is not a whole number'],
  [EVENT, 7, 'an event is not an object'],
  [[...EVENT, 'action'], 'moved', 'an event has an unknown action'],
  [[...EVENT, 'node'], null, 'the node of an event is not an object'],
  [[...EVENT, 'node', 'key'], 7, 'key is not a string'],
  [[...EVENT, 'node', 'value'], 7, 'value is not a string'],
  [[...EVENT, 'node', 'ttl'], 'x', 'ttl is not a whole number'],
  [[...EVENT, 'node', 'createdIndex'], 'x', 'createdIndex is not a whole number'],
  [[...EVENT, 'node', 'modifiedIndex'], 'x', 'modifiedIndex is not a whole number'],
  [[...EVENT, 'prevNode'], 7, 'the node of an event is not an object'],
  [['Stats'], 7, 'Stats is not an object'],
  [['Stats', 'createSuccess'], 'x', 'createSuccess is not a whole number'],
  [['CurrentIndex'], 'x', 'CurrentIndex is not a whole number'],
  [['CurrentVersion'], 'x', 'CurrentVersion is not a whole number'],
])('%j = %j: %s', (path, value, reason) => {
  const last = path.at(-1) ?? ''
  let place = json
  for (const name of path.slice(0, -1)) place = place[name] as Json
  place[last] = value as Json
  expect(recover(json)).toContain(reason)
})

test('auth changes are counted, including the recovery of a snapshot with users', () => {
  const counts: number[] = []
  const note = () => counts.push(store.authChanges)
  note()
  expect(recover(json)).toBe('recovered')
  note()
  store.set({ path: '/2/users/ann', nowMs, value: '{}', isDirectory: false })
  note()
  const withUsers = store.saveNoCopy()
  store.set({ path: '/1/x', nowMs, value: '', isDirectory: false })
  note()
  // This recovery removes the users, which also counts as a change.
  expect(recover(json)).toBe('recovered')
  note()
  expect(counts).toEqual([0, 0, 1, 1, 2])
  const fresh = new V2Store()
  fresh.recover(withUsers)
  expect([fresh.authChanges, fresh.clone().authChanges]).toEqual([1, 1])
})
