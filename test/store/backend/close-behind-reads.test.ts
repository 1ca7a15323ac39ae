// Goal: when the backend closes, for shutdown or to install a snapshot, in-flight reads first
// complete with full results. LevelDB rejects reads after it is closed, which was once mistaken for
// a disk failure and ended the process. Method: the real engine; close the backend during reads
// that span many slices.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { EventsOutcome } from '../../../src/core/mvcc/events-since.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import { closed, type Fixture, hashKvOf, openFixture, put } from './store-fixture.js'

const TMP = join(import.meta.dirname, '../../../.tmp')
const ROWS = 3000
let directory: string

beforeEach(() => {
  mkdirSync(TMP, { recursive: true })
  directory = mkdtempSync(join(TMP, 'close-behind-reads-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

/** A store whose rows are all in its engine. */
async function filled(): Promise<Fixture> {
  const engines = new LevelEngines(directory)
  const first = await openFixture({ engines })
  for (let count = 0; count < ROWS; count++) put(first.store, `key${count}`, 'value')
  await closed(first.backend)
  return openFixture({ engines, cacheBytesMax: 0 })
}

const eventsOf = ({ store }: Fixture): Promise<EventsOutcome> =>
  new Promise((resolve) =>
    store.eventsSince({ from: 2, to: ROWS + 1, revisionsMax: ROWS }, resolve),
  )

test('a watcher catch-up read completes when the backend closes', async () => {
  const fixture = await filled()
  const events = eventsOf(fixture)
  const end = closed(fixture.backend)
  expect(await events).toMatchObject({ kind: 'events', nextRevision: ROWS + 2 })
  expect(await events).toHaveProperty('events.length', ROWS)
  await end
})

test('hashes and multi-row reads complete when the backend closes', async () => {
  const fixture = await filled()
  const { backend, store } = fixture
  const { hash } = await hashKvOf(store, ROWS)
  const mains = Array.from({ length: ROWS }, (_, at) => at + 2)
  const values = new Promise<number>((resolve) =>
    backend.rows.getRows(mains, new Array(ROWS).fill(0), (found) =>
      resolve(found.filter((value) => value !== undefined).length),
    ),
  )
  const whole = new Promise<number>((resolve) => backend.whole.hash(resolve))
  const hashes = hashKvOf(store, ROWS).then(async ({ hash }) => hash)
  const end = closed(backend)
  expect(await hashes).toBe(hash)
  expect(await values).toBe(ROWS)
  expect(await whole).toBeGreaterThan(0)
  await end
})
