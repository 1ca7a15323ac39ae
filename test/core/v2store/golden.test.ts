// Goal: v2 snapshot JSON equals etcd's byte for byte. Method: replay the Raft log of etcd 3.4.23
// and compare with its snapshot. test/suites/interop/v2/store-snapshot.test.ts records both with
// UPDATE_GOLDEN=1.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { EVENT_HISTORY_MAX } from '../../../src/core/v2store/event-history.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { Entry } from '../../../src/wire/raftpb.js'
import { firstDifference, makeReads, replay, savedText } from './replay.js'

const directory = join(import.meta.dirname, '../../golden/v2store')
const expected = readFileSync(join(directory, 'etcd-3.4-snapshot.json'), 'utf8')
const entries = readFileSync(join(directory, 'etcd-3.4-entries.txt'), 'utf8')
  .trim()
  .split('\n')
  .map((line) => Entry.decode(new Uint8Array(Buffer.from(line, 'base64'))))
const bytes = new TextEncoder().encode(expected)

describe('the snapshot of a real etcd 3.4', () => {
  test('equals ours after replaying the same Raft log', () => {
    const { store } = replay(entries, [100, 200, 1, 300])
    makeReads(store, expected)
    expect(firstDifference(savedText(store), expected)).toBeUndefined()
  })

  test('round-trips unchanged, also through a clone', () => {
    const store = new V2Store()
    expect(store.recover(bytes)).toEqual({ kind: 'recovered' })
    expect(firstDifference(savedText(store), expected)).toBeUndefined()
    expect(firstDifference(savedText(store.clone()), expected)).toBeUndefined()
  })

  test('has the same event history regardless of earlier snapshots', () => {
    const [often, once] = [new V2Store(), new V2Store()]
    for (let count = 0; count < 2 * EVENT_HISTORY_MAX + 3; count++) {
      const value = count % 7 === 0 ? 'x'.repeat(2000) : String(count)
      for (const store of [often, once])
        store.set({ path: `/1/${count % 5}`, nowMs: 0, value, isDirectory: false })
      if (count % 150 === 0) often.saveNoCopy()
    }
    expect(savedText(often)).toBe(savedText(once))
    for (const store of [often, once]) {
      store.recover(bytes)
      store.set({ path: '/1/z', nowMs: 0, value: 'again', isDirectory: false })
    }
    expect(savedText(often)).toBe(savedText(once))
  })

  test('recovers to a store that behaves like one that never restarted', () => {
    const [ran] = [replay(entries, [100, 200, 1, 300]).store]
    makeReads(ran, expected)
    const recovered = new V2Store()
    recovered.recover(bytes)
    for (const store of [ran, recovered]) {
      store.set({ path: '/1/z', nowMs: 0, value: 'again', isDirectory: false })
      store.deleteExpiredKeys(1n << 62n, 0)
    }
    expect(savedText(recovered)).toBe(savedText(ran))
  })
})

describe('recovery', () => {
  const recover = (text: string) => new V2Store().recover(new TextEncoder().encode(text)).kind
  const empty = savedText(new V2Store())

  test('keeps a time in another zone as it was written', () => {
    const zoned = expected.replaceAll(
      '"ExpireTime":"0001-01-01T00:00:00Z","Value":"m"',
      '"ExpireTime":"2026-11-21T10:00:00.5+01:00","Value":"m"',
    )
    expect(zoned).not.toBe(expected)
    const store = new V2Store()
    expect(store.recover(new TextEncoder().encode(zoned)).kind).toBe('recovered')
    expect(savedText(store)).toBe(zoned)
    const read = store.get({ path: '/1/new', nowMs: 0, isRecursive: false, isSorted: false })
    const node = read.kind === 'event' ? read.event.node : undefined
    expect(node?.expirationNs).toBe(BigInt(Date.UTC(2026, 10, 21, 9)) * 1_000_000n + 500_000_000n)
  })

  test('adds the top-level directories that a snapshot lacks', () => {
    const bare = empty.replace(/"Children":\{.*?\}\}\},"WatcherHub"/, '"Children":{}},"WatcherHub"')
    const store = new V2Store()
    expect(store.recover(new TextEncoder().encode(bare)).kind).toBe('recovered')
    expect(savedText(store)).toBe(empty)
  })

  test.each([
    ['invalid JSON', '{'],
    ['a list', '[]'],
    ['no root', empty.replace('"Root"', '"root"')],
    ['a root with the wrong path', empty.replace('"Path":"/"', '"Path":"/x"')],
    ['a misplaced node', empty.replace('"Path":"/1"', '"Path":"/9"')],
    ['an invalid time', empty.replace('0001-01-01T00:00:00Z', 'soon')],
    ['a non-numeric index', empty.replace('"CurrentIndex":0', '"CurrentIndex":"0"')],
    ['a ring of another size', empty.replace('"Capacity":1000', '"Capacity":10')],
    ['a front outside the ring', empty.replace('"Front":0', '"Front":1000')],
    ['an unknown action', empty.replace('null,', '{"action":"jump","node":{}},')],
    [
      'a value that is not a string',
      empty.replace('null,', '{"action":"set","node":{"value":1}},'),
    ],
    ['a path that is not a string', empty.replace('"Path":"/1"', '"Path":1')],
  ])('rejects %s and changes nothing', (_name, text) => {
    expect(text).not.toBe(empty)
    expect(recover(text)).toBe('unreadable')
    expect(recover(empty)).toBe('recovered')
  })
})
