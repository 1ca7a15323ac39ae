// Goal: changes are flushed to the backend in time, and never before the WAL. Method: a fake
// backend, and manually triggered intervals.
import { beforeEach, expect, test } from 'vitest'
import { type Revision, revision } from '../../../src/base/ids.js'
import { BackendMaintenance } from '../../../src/member/backend/backend-maintenance.js'
import { optionsWith } from '../options-with.js'

let story: string[]
let world: { isStopped: boolean; isReplacing: boolean }
let store: { isDirty: boolean; isFlushDue: boolean; isOverloaded: boolean }
let nowMs: number
let mvcc: { finishedCompactRevision: Revision }
let background: string[]
let maintenance: BackendMaintenance
const timers = new Map<number, () => void>()
function endInterval(): void {
  for (const work of timers.values()) work()
}
beforeEach(() => {
  story = []
  world = { isStopped: false, isReplacing: false }
  store = { isDirty: true, isFlushDue: false, isOverloaded: false }
  nowMs = 0
  mvcc = { finishedCompactRevision: revision(-1) }
  background = []
  const backend = Object.assign(store, {
    takeDamage: () => undefined,
    reclaim: () => background.push('merge'),
    // A pass ends with its second chunk.
    scrubSome: () => background.push('scrub') % 2 === 1,
    flush: (isForced: boolean, done?: (failure: undefined) => void) => {
      story.push(isForced ? 'all of the store' : 'store')
      done?.(undefined)
    },
  })
  maintenance = new BackendMaintenance(
    optionsWith({
      runState: world,
      settings: { backendBatchIntervalMs: 1000 },
      exchange: world,
      every: (intervalMs, work) => {
        timers.set(intervalMs, work as () => void)
      },
      loop: { writeDeferred: () => story.push('log') },
      clock: { monotonicMs: () => nowMs },
      current: { state: { backend, store: mvcc } },
    }),
  )
  maintenance.start()
})

test('a dirty backend is flushed at each interval, after the WAL', () => {
  endInterval()
  expect(story).toEqual(['log', 'store'])
  store.isDirty = false
  endInterval()
  expect(story).toHaveLength(2)
})

test('the scrub does not wait for the flush interval, unlike merges, which flush', () => {
  nowMs = 60_000
  timers.get(100)?.()
  expect(background).toEqual(['scrub'])
  expect(story).toEqual([])
})

test('a batch that a compaction has filled does not wait for the flush interval', () => {
  store.isFlushDue = true
  timers.get(100)?.()
  expect(story).toEqual(['log', 'store'])
})

test('nothing is flushed during a snapshot installation or after a stop', () => {
  world.isReplacing = true
  endInterval()
  Object.assign(world, { isReplacing: false, isStopped: true })
  endInterval()
  expect(story).toEqual([])
})

test('a large batch is flushed before the interval ends', () => {
  maintenance.onApplied()
  expect(story).toEqual([])
  store.isFlushDue = true
  maintenance.onApplied()
  expect(story).toEqual(['log', 'store'])
})

test('apply pauses until an overloaded backend has been flushed', () => {
  const resume = (): void => void story.push('resumed')
  expect(maintenance.keepsUp(resume)).toBe(true)
  store.isOverloaded = true
  expect(maintenance.keepsUp(resume)).toBe(false)
  expect(story).toEqual(['log', 'store', 'resumed'])
})

test('segments are merged after a start and after each compaction', () => {
  for (const main of [-1, -1, 5, 5, 9]) {
    mvcc.finishedCompactRevision = revision(main)
    endInterval()
  }
  expect(background).toEqual(['merge', 'merge', 'merge'])
})

test('a scrub begins a minute after the start, and again a day after its end', () => {
  const counts = [59_000, 60_000, 60_100, 70_000, 86_500_000].map((atMs) => {
    nowMs = atMs
    endInterval()
    return background.length - 1
  })
  expect(counts).toEqual([0, 1, 2, 2, 3])
})
