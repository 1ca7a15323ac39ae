// Goal: a leader asks its CompactedLog for entries before it sends a snapshot, within the window of
// that log. Method: three cores; the third misses four entries, which the leader then compacts.
import { expect, test } from 'vitest'
import { logIndex, nextIndex, type Term, term } from '../../../src/base/ids.js'
import { HandGroup } from './hand-group.js'
import { bytes, ONE, THREE, TWO } from './one-core.js'

function withCompactedEntries() {
  const group = HandGroup.led({ voters: [ONE, TWO, THREE] })
  const [leader, storage] = [group.core(ONE), group.storage(ONE)]
  leader.propose(['a', 'b', 'c', 'd'].map(bytes))
  group.settle([ONE, TWO])
  leader.reportUnreachable(THREE)
  const last = storage.lastIndex()
  const dropped = storage.entries(logIndex(3), nextIndex(last), Number.POSITIVE_INFINITY)
  storage.createSnapshot({ index: last, data: bytes('') })
  storage.compact(last)
  const source = { term: 'pending' as Term | 'pending' | 'unavailable', isRead: false }
  leader.useCompactedLog({
    inflightBytesMax: 2,
    term: () => source.term,
    entriesAfter: (_, after) =>
      typeof dropped === 'string' || !source.isRead ? [] : dropped.slice(after - 2, after - 1),
    findConflictByTerm: (_, index) => index,
  })
  /** Returns what the leader sends to the follower, and gives the leader the responses. */
  const exchange = (isDelivered = true): string[] => {
    const messages = group.take(ONE).filter(({ to }) => to === THREE)
    group.deliver(messages.filter(({ type }) => isDelivered || type === 'MsgHeartbeat'))
    group.deliver(group.take(THREE))
    return messages
      .filter(({ type }) => type !== 'MsgHeartbeat')
      .map(({ type, entries }) => `${type} ${entries.map(({ index }) => index)}`.trim())
  }
  return { group, leader, source, exchange }
}

test('nothing is sent until the entries are read, and then a window at a time', () => {
  const { group, leader, source, exchange } = withCompactedEntries()
  leader.resumeAppends(THREE)
  source.term = term(leader.term)
  leader.resumeAppends(THREE)
  expect(exchange()).toEqual([])
  source.isRead = true
  leader.resumeAppends(THREE)
  expect([exchange(), exchange(), exchange()]).toEqual([
    ['MsgApp 3'],
    ['MsgApp 4', 'MsgApp 5'],
    ['MsgApp 6'],
  ])
  expect(group.core(THREE).committed).toBe(6)
})

test('an empty append after a heartbeat detects that a whole window was lost', () => {
  const { group, leader, source, exchange } = withCompactedEntries()
  Object.assign(source, { term: leader.term, isRead: true })
  leader.resumeAppends(THREE)
  exchange()
  expect(exchange(false)).toEqual(['MsgApp 4', 'MsgApp 5'])
  leader.tick()
  expect([exchange(), exchange(), exchange()]).toEqual([[], ['MsgApp'], ['MsgApp 4']])
  group.settle()
  expect(group.core(THREE).committed).toBe(6)
})

test('a snapshot is sent if the entries are unavailable', () => {
  const { leader, source, exchange } = withCompactedEntries()
  source.term = 'unavailable'
  leader.resumeAppends(THREE)
  expect(exchange(false)).toEqual(['MsgSnap'])
})

test('a follower ignores a read that ends after its leadership', () => {
  const { group } = withCompactedEntries()
  group.core(TWO).resumeAppends(THREE)
  expect(group.take(TWO)).toEqual([])
})
