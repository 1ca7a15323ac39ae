// Goal: watchers with the same request share one response, which ends at a revision boundary when
// it is full. Method: feed a batch with events from a model store.
import { expect, test } from 'vitest'
import { bytesOf } from '../../../src/base/bytes/buffer-pool.js'
import { CatchUpBatch } from '../../../src/member/watch/catch-up-batch.js'
import { SharedEvent } from '../../../src/member/watch/shared-event.js'
import { EVENT_OBJECT_BYTES } from '../../../src/member/watch/watch-limits.js'
import {
  Watcher,
  type WatcherSettings,
  type WatcherStream,
} from '../../../src/member/watch/watcher.js'
import { ModelStore } from './model-store.js'

const PLAIN = {
  noPut: false,
  noDelete: false,
  wantsPrevious: false,
  wantsFragments: false,
  wantsProgress: false,
}

const watcherOf = (key: string, end = '', nextRevision = 2, more: Partial<WatcherSettings> = {}) =>
  new Watcher(
    { stream: {} as WatcherStream, id: 0, key, end, startRevision: 0, nextRevision },
    { ...PLAIN, ...more },
  )

/** Revisions 2 to 5. */
const store = new ModelStore()
for (const keys of ['a', 'ab', 'b', 'a'])
  store.commit([...keys].map((key) => ({ key, value: 'v' })))
const EVENTS = store.all.map((event) => new SharedEvent(event))

/** An event takes 10 bytes, and 30 with its previous value. */
function batchOf(watchers: readonly Watcher[], revisionsMax = 9, bytesMax = 9999) {
  const fieldOf = ({ event }: SharedEvent, wantsPrevious: boolean) =>
    new Uint8Array(wantsPrevious ? 30 : 10).fill(event.modRevision, 0, 1)
  const batch = new CatchUpBatch(watchers, {
    revisionsMax,
    bytesMax,
    revisionBytesMax: 999,
    fieldOf,
  })
  /** For each group, the revisions of its events and its next revision. */
  const shown = () =>
    [...batch.groups].map(
      (group) =>
        `${Buffer.concat(batch.eventsOf(group).parts.map(bytesOf)).filter(Boolean).join('')}>${batch.nextOf(group)}`,
    )
  return { batch, shown }
}

test('watchers are grouped only if revision, range and event options are equal', () => {
  const forms = Array.from({ length: 16 }, (_, bits) => {
    const [noPut = false, noDelete = false, wantsPrevious = false, wantsFragments = false] = [
      1, 2, 4, 8,
    ].map((bit) => (bits & bit) !== 0)
    return watcherOf('a', 'bc', 2, { noPut, noDelete, wantsPrevious, wantsFragments })
  })
  const others = [
    watcherOf('ab', 'c'),
    watcherOf('a', 'bc', 3),
    watcherOf('a', 'bc', 2, { wantsProgress: true }),
  ]
  const { batch } = batchOf([...forms, ...others])
  expect([...batch.groups].map(({ watchers }) => watchers.length)).toEqual([
    2,
    ...Array(17).fill(1),
  ])
})

test('each group gets its matching events from its own revision on, without duplicates', () => {
  const watchers = [
    watcherOf('a'),
    watcherOf('a', 'z', 3),
    watcherOf('a', '', 9),
    watcherOf('a', '', 2, { noPut: true }),
  ]
  const { batch, shown } = batchOf(watchers)
  expect([batch.take(EVENTS.slice(0, 3), 4), batch.take(EVENTS, 6)]).toEqual([true, true])
  expect(shown()).toEqual(['235>6', '3345>6', '>9', '>6'])
})

test('a group is full at the revision limit, and so is its batch', () => {
  const { batch, shown } = batchOf([watcherOf('a', 'z'), watcherOf('b')], 2)
  expect([batch.take(EVENTS.slice(0, 1), 3), batch.take(EVENTS, 6)]).toEqual([true, false])
  expect(shown()).toEqual(['233>4', '34>6'])
})

const EVENT_BYTES = 30 + EVENT_OBJECT_BYTES

test.each([
  [EVENT_BYTES, false, '2>3'],
  [EVENT_BYTES + 1, false, '233>4'],
  [5 * EVENT_BYTES, false, '23345>6'],
  [5 * EVENT_BYTES + 1, true, '23345>6'],
])('with a limit of %i bytes, an event counts once, in its larger encoding', (bytesMax, hasRoom, taken) => {
  const forms = [false, true, false].map((wantsPrevious, at) =>
    watcherOf('a', `z${at}`, 2, { wantsPrevious }),
  )
  const { batch, shown } = batchOf(forms, 9, bytesMax)
  expect([batch.take(EVENTS, 6), shown()]).toEqual([hasRoom, [taken, taken, taken]])
})
