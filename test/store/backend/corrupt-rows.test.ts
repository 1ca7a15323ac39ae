// Goal: corrupt or unreadable redundant data costs nothing, and a corrupt live row fails the backend with its file,
// offset and key. Method: one part after the other is changed in the files of a backend with deleted rows.
import { expect, test } from 'vitest'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import type { FileSpan, SegmentFiles } from '../../../src/ports/segment-files.js'
import { Backend } from '../../../src/store/backend/backend.js'
import { LIVE } from '../../../src/store/backend/engine-names.js'
import { buildEngine, openEngine } from '../../../src/store/backend/open-engine.js'
import { promised, promisedVoid } from '../../../src/store/backend/promised.js'
import { loadSnapshot } from '../../../src/store/backend/snapshot-loader.js'
import type { StoreSnapshot } from '../../../src/store/backend/snapshot-stream.js'
import { UnreadableSegment } from '../../../src/store/segments/corrupt-segment.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import {
  chunksOf,
  closed,
  compacted,
  flushed,
  PlainAttachments,
  put,
  text,
} from './store-fixture.js'

const defer = queueMicrotask

async function open(engines: SimulatedEngines, prepare?: (files: SegmentFiles) => void) {
  const { engine } = await openEngine(engines)
  prepare?.(engine.segmentFiles)
  const failures: Error[] = []
  const backend = new Backend({ engine, defer, onFailure: (failure) => failures.push(failure) })
  const store = new MvccStore({ rows: backend.rows, attachments: new PlainAttachments() })
  await promisedVoid((done) => backend.restoreRows(store, done))
  store.finishRestore()
  return { backend, engines, failures, files: engine.segmentFiles, store }
}
type Opened = Awaited<ReturnType<typeof open>>

/** Segment 1 is sealed and segment 2 is open. All rows of `x` but the last are deleted. */
const LAYOUT = ['xxaxbxx', 'xcxxdx']
const isLive = (id: number, row: number): boolean =>
  /[a-d]/.test(LAYOUT[id - 1]?.[row] ?? '') || (id === 2 && row === 5)
/** The size of a record with the default value. A flipped bit in its length points at a record. */
const RECORD = 64
const offsetOf = (row: number): number => 16 + row * RECORD

async function filled(valueBytes = 28): Promise<Opened> {
  const segmentBytes = 7 * (valueBytes + 36)
  const opened = await open(new SimulatedEngines(defer, () => false, { segmentBytes }))
  const { backend, store } = opened
  for (const key of LAYOUT.join('')) put(store, key, key.repeat(valueBytes))
  store.compact(store.currentRevision)
  await compacted(store)
  await flushed(backend, true)
  return opened
}

function contents({ store }: Opened): unknown {
  const range = store.range({ key: '\0', end: '\0' })
  return range.kind === 'range' ? range.kvs.map(text) : range
}

async function scrub(opened: Opened): Promise<Opened> {
  while (!opened.backend.scrubSome()) await undefined
  if (opened.failures.length > 0) throw opened.failures[0]
  return opened
}

async function restart({ backend, engines }: Opened): Promise<Opened> {
  await closed(backend)
  return scrub(await open(engines))
}

/** Returns the receiver, whose files must be intact. */
async function sendSnapshot({ backend }: Opened): Promise<Opened> {
  const { body } = await promised<StoreSnapshot>((done) => backend.whole.openSnapshot(done))
  const engines = new SimulatedEngines(defer, () => false)
  await buildEngine(engines, LIVE, (engine) => loadSnapshot(engine, chunksOf(body)))
  const receiver = await scrub(await open(engines))
  expect(receiver.backend.takeDamage()).toBeUndefined()
  return receiver
}

test.each([scrub, sendSnapshot, restart])('%o fails only for a live row', async (read) => {
  const intact = await filled()
  expect(intact.files.list().get(2)).toBe(offsetOf(6))
  for (const [id, length] of intact.files.list()) {
    for (let at = 0; at < length; at += 10) {
      const opened = await filled()
      const { disk } = opened.engines
      const path = opened.files.pathOf(id)
      disk.overwrite(path, at, Uint8Array.of((disk.read(path)[at] as number) ^ 0x80))
      const row = Math.floor((at - 16) / RECORD)
      const outcome = await read(opened).then(contents, String)
      if (!isLive(id, row)) expect(outcome, `${path} ${at}`).toEqual(contents(intact))
      else expect(outcome).toContain(`${path} at offset ${offsetOf(row)}: `)
    }
  }
})

test.each([
  ['the header and deleted rows', 1, 0, offsetOf(2)],
  ['deleted rows and the key index', 1, offsetOf(5), offsetOf(8)],
  ['the start of the open segment', 2, 0, offsetOf(1)],
  ['deleted rows of the open segment', 2, offsetOf(2), offsetOf(4)],
])('zeros over %s lose nothing, and a merge removes them', async (_, id, at, end) => {
  const before = await filled()
  const expected = contents(before)
  before.engines.disk.overwrite(before.files.pathOf(id), at, new Uint8Array(end - at))
  const opened = await restart(before)
  expect(contents(await sendSnapshot(opened))).toEqual(expected)
  expect(opened.backend.takeDamage()?.path).toBe(opened.files.pathOf(id))
  await promisedVoid((done) => opened.backend.reclaim(done))
  const after = await restart(opened)
  expect([contents(after), after.backend.takeDamage()]).toEqual([expected, undefined])
})

/** Restarts a backend on a disk that cannot read the middle of one row. */
async function withBadSector(badId: number, row: number): Promise<Opened> {
  const { backend, engines } = await filled(10_000)
  await closed(backend)
  const bad = row * 10_037 + 5000
  return open(engines, (files) => {
    const errorOf = ({ id, offset, length }: FileSpan): Error | undefined =>
      id === badId && offset <= bad && bad < offset + length
        ? new UnreadableSegment(files.pathOf(id), offset, 'EIO')
        : undefined
    const [read, readMany] = [files.read.bind(files), files.readMany.bind(files)]
    files.read = (span, done) => read(span, (_, bytes) => done(errorOf(span), bytes))
    files.readMany = (spans, done) =>
      readMany(spans, (_, bytes) => done(spans.map(errorOf).find(Boolean), bytes))
  })
}

test.each([1, 2])('an unreadable deleted row in segment %i is skipped', async (id) => {
  const expected = contents(await filled(10_000))
  const opened = await scrub(await withBadSector(id, 3))
  const values = await new Promise((done) => opened.backend.rows.getRows([4, 6], [0, 0], done))
  expect(values).toEqual([expect.any(Uint8Array), expect.any(Uint8Array)])
  expect(contents(await sendSnapshot(opened))).toEqual(expected)
  await promisedVoid((done) => opened.backend.defragment(done))
  expect([contents(opened), opened.files.list().has(id)]).toEqual([expected, false])
})

test('an unreadable live row is reported as a read error, with its key', async () => {
  const opened = await withBadSector(1, 2)
  await expect(sendSnapshot(opened)).rejects.toThrow(
    `${opened.files.pathOf(1)} at offset 20090: the row of revision 4.0 cannot be read: EIO (key a)`,
  )
  expect(opened.failures).toEqual([expect.any(UnreadableSegment)])
  await expect(withBadSector(2, 1)).rejects.toThrow('12288: a row cannot be read: EIO (key c)')
})
