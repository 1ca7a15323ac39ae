// Goal: the in-memory event history has no gaps, and is bounded. Method: transactions of all sizes,
// compared with a plain list.
import { expect, test } from 'vitest'
import { RecentEvents } from '../../../src/member/watch/recent-events.js'
import type { SharedEvent } from '../../../src/member/watch/shared-event.js'
import { CATCH_UP_BYTES_MAX, EVENT_OBJECT_BYTES } from '../../../src/member/watch/watch-limits.js'

const eventOf = (revision: number, length: number): SharedEvent =>
  ({ event: { modRevision: revision, kv: new Uint8Array(length) } }) as unknown as SharedEvent
const revisions = (events: readonly SharedEvent[]): number[] =>
  events.map(({ event }) => event.modRevision)
const upTo = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at)

test('keeps the newest transactions without gaps', () => {
  const recent = new RecentEvents(50)
  expect(recent.isKeeping).toBe(false)
  recent.start(10)
  recent.start(12)
  expect([recent.isKeeping, recent.coversFrom]).toEqual([true, 10])
  // Long enough for the slots of dropped events to be released.
  const wrong = upTo(10, 3000).filter((revision) => {
    recent.add(revision, [eventOf(revision, 1)])
    const [first, last] = [recent.since(0).at(0), recent.since(0).at(-1)]
    const from = Math.max(10, revision - 49)
    const kept = [recent.coversFrom, first?.event.modRevision, last?.event.modRevision]
    return kept.join() !== [from, from, revision].join()
  })
  expect(wrong).toEqual([])
  expect(revisions(recent.since(2990))).toEqual(upTo(2990, 3000))
  recent.stop()
  expect([recent.isKeeping, recent.since(0)]).toEqual([false, []])
})

test('keeps large transactions only as far as they fit in one response', () => {
  const recent = new RecentEvents(1000)
  recent.start(1)
  const half = CATCH_UP_BYTES_MAX / 2
  for (let revision = 1; revision <= 20; revision++) {
    const large = eventOf(revision, half - 2 * EVENT_OBJECT_BYTES - 1)
    recent.add(revision, [large, eventOf(revision, 1)])
    expect(recent.coversFrom).toBe(Math.max(1, revision - 1))
  }
  recent.add(21, [eventOf(21, 3 * half)])
  expect([recent.coversFrom, recent.since(0)]).toEqual([22, []])
  recent.add(22, [eventOf(22, half)])
  expect(revisions(recent.since(0))).toEqual([22])
})
