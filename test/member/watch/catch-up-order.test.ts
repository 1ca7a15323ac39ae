// Goal: lagging watchers do not wait for each other, and the history is read about once, wherever
// they are. Method: clients of a model store, whose reads are counted.
import { expect, test } from 'vitest'
import { setUp } from './setup.js'
import { TestClient } from './test-client.js'

const REVISIONS_PER_READ = 5
const READS = 300
const REVISIONS = READS * REVISIONS_PER_READ

/** Every revision changes `busy`, and the last one `rare`. */
function setUpHistory() {
  const setup = setUp({ revisionsPerResponseMax: REVISIONS_PER_READ })
  for (let at = 1; at < REVISIONS; at++) setup.put('busy', '')
  const last = setup.put('rare', '')
  const watch = (key: string, from: number) => {
    const client = new TestClient(setup.hub)
    client.create({ key, from })
    return () => client.responses.flatMap(({ events }) => events).length
  }
  const readsUntil = (isDone: () => boolean) => {
    const before = setup.store.reads
    while (!isDone() && setup.store.reads < 100 * READS) {
      setup.hub.syncSome(0)
      setup.store.completeReads()
    }
    return setup.store.reads - before
  }
  return { ...setup, last, watch, readsUntil }
}

test.each(['busy', 'rare'])('a new watch does not wait for an old watch of a %s key', (key) => {
  const { last, readsUntil, store, watch } = setUpHistory()
  watch(key, 2)
  readsUntil(() => store.reads > 10)
  const eventCount = watch('rare', last)
  expect(readsUntil(() => eventCount() === 1)).toBeLessThanOrEqual(3)
})

test('a watcher between the oldest and the newest makes progress', () => {
  const { readsUntil, watch } = setUpHistory()
  for (const from of [2, 1000]) watch('busy', from)
  const eventCount = watch('busy', 500)
  expect(readsUntil(() => eventCount() > 0)).toBeLessThanOrEqual(3)
})

test('watchers of a busy and of a rare key share their reads', () => {
  const { settle, store, watch } = setUpHistory()
  const counts = [watch('busy', 2), watch('rare', 2)]
  settle()
  expect(counts.map((count) => count())).toEqual([REVISIONS - 1, 1])
  expect(store.reads).toBe(READS)
})

test('watchers at many positions read the history at most three times', () => {
  const { hub, settle, store, watch } = setUpHistory()
  for (let at = 0; at < 40; at++) watch(at % 2 === 0 ? 'busy' : 'rare', 2 + 37 * at)
  settle()
  expect(hub.slowWatcherCount).toBe(0)
  expect(store.reads).toBeLessThanOrEqual(3 * READS)
})
