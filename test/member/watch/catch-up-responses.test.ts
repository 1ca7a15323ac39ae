// Goal: an unsynced watcher gets responses as large as etcd's (up to the current revision, or 1,000
// matching revisions), or fragments of them, and no client can make the member buffer unbounded
// data. Method: clients of a model store.
import { expect, test } from 'vitest'
import {
  FRAGMENT_BYTES,
  READS_PER_RESPONSE_MAX,
  RESPONSE_BYTES_MAX,
  WAITING_BYTES_MAX,
} from '../../../src/member/watch/watch-limits.js'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

const MEBIBYTE = 'x'.repeat(1024 * 1024)
const counts = (client: TestClient) => client.take().map(({ events }) => events.length)

test('ten puts of a mebibyte come as one response, or as fragments of one', () => {
  const { hub, put, settle } = setUp()
  for (let at = 0; at < 10; at++) put(`a${at}`, MEBIBYTE)
  const plain = new TestClient(hub)
  plain.create({ key: 'a', end: 'b', from: 1 })
  const cut = new TestClient(hub)
  cut.create({ key: 'a', end: 'b', from: 1, fragment: true })
  settle()
  expect(counts(plain)).toEqual([0, 10])
  const [, ...fragments] = cut.take()
  expect(fragments.map(({ fragment }) => fragment)).toEqual([...Array(9).fill(true), false])
  expect(fragments.flatMap(({ events }) => events)).toHaveLength(10)
  for (const parts of cut.parts) expect(Buffer.concat(parts).length).toBeLessThan(FRAGMENT_BYTES)
})

test('a response has up to 1,000 matching revisions, and never splits one', () => {
  const { hub, commit, settle } = setUp()
  for (let at = 0; at < 1_500; at++) {
    commit({ key: 'a', value: '' }, { key: 'b', value: '' })
    commit({ key: 'z', value: '' })
  }
  const client = new TestClient(hub)
  client.create({ key: 'a', end: 'c', from: 1 })
  settle()
  client.create({ key: 'b', from: 2_002 })
  settle()
  const responses = client.take()
  const of = (id: number) => responses.filter(({ watchId }) => watchId === id)
  expect(of(0).map(({ events }) => events.length)).toEqual([0, 2_000, 1_000])
  expect(of(1).map(({ events }) => events.length)).toEqual([0, 500])
})

test('a response ends after a limited number of store reads, and the next continues', () => {
  const { hub, put, settle } = setUp({ revisionsPerResponseMax: 2 })
  put('a', 'first')
  for (let at = 0; at < 2 * READS_PER_RESPONSE_MAX; at++) put('z', '')
  put('a', 'last')
  const client = new TestClient(hub)
  client.create({ key: 'a', from: 1 })
  settle()
  expect(counts(client)).toEqual([0, 1, 1])
})

test('a response ends at the size limit, including previous values', () => {
  const { hub, put, del, settle } = setUp()
  const pairs = (1.5 * RESPONSE_BYTES_MAX) / MEBIBYTE.length
  for (let at = 0; at < pairs; at++) {
    put('a', MEBIBYTE)
    del('a')
  }
  const client = new TestClient(hub)
  client.create({ key: 'a', from: 1, prevKv: true, filters: ['NOPUT'] })
  settle()
  const [created, first = 0, second = 0, ...more] = counts(client)
  expect([created, first + second, more]).toEqual([0, pairs, []])
  expect(first).toBe(RESPONSE_BYTES_MAX / MEBIBYTE.length)
})

test('responses shrink while slow clients have much to read', () => {
  const { hub, put, settle } = setUp()
  for (let at = 0; at < 10; at++) put('a', MEBIBYTE)
  const slow = new TestClient(hub)
  slow.create({ key: 'a' })
  slow.isSlow = true
  put('a', MEBIBYTE)
  slow.queuedBytes = WAITING_BYTES_MAX
  const client = new TestClient(hub)
  client.create({ key: 'a', from: 1 })
  settle()
  expect(counts(client)).toEqual([0, ...Array(11).fill(1)])
})
