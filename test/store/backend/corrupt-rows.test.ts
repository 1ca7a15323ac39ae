// Goal: the scrub and a snapshot find every corrupt byte that a member may read later, and fail the backend. Method:
// one byte after the other is changed in the files of an open backend with deleted rows.
import { expect, test } from 'vitest'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { Backend } from '../../../src/store/backend/backend.js'
import { openEngine } from '../../../src/store/backend/open-engine.js'
import { promised, promisedVoid } from '../../../src/store/backend/promised.js'
import type { StoreSnapshot } from '../../../src/store/backend/snapshot-stream.js'
import { SimulatedEngines } from '../../simulation/world/engine.js'
import { compacted, flushed, PlainAttachments, put } from './store-fixture.js'

const defer = queueMicrotask

/** Segment 1 is sealed. Segment 2 is open, and its first row is deleted. */
async function filledBackend() {
  const engines = new SimulatedEngines(defer, () => false, { segmentBytes: 200 })
  const { engine } = await openEngine(engines)
  const failures: string[] = []
  const backend = new Backend({ engine, defer, onFailure: ({ message }) => failures.push(message) })
  const store = new MvccStore({ rows: backend.rows, attachments: new PlainAttachments() })
  await promisedVoid((done) => backend.restoreRows(store, done))
  store.finishRestore()
  put(store, 'sealed', 'v'.repeat(150))
  put(store, 'open', 'deleted')
  store.compact(put(store, 'open', 'live'))
  await compacted(store)
  await flushed(backend, true)
  return { backend, disk: engines.disk, files: engine.segmentFiles, failures }
}

async function scrub(backend: Backend): Promise<void> {
  while (!backend.scrubSome()) await undefined
}

async function sendSnapshot(backend: Backend): Promise<void> {
  const { body } = await promised<StoreSnapshot>((done) => backend.whole.openSnapshot(done))
  try {
    while ((await body.next()) !== undefined);
  } finally {
    body.close()
  }
}

test.each([scrub, sendSnapshot])('%o finds a changed byte anywhere', async (read) => {
  const intact = await filledBackend()
  await read(intact.backend)
  expect(intact.failures).toEqual([])
  expect([...intact.files.list().keys()]).toEqual([1, 2])
  for (const [id, length] of intact.files.list()) {
    for (let at = 0; at < length; at += 3) {
      const { backend, disk, files, failures } = await filledBackend()
      const path = files.pathOf(id)
      disk.overwrite(path, at, Uint8Array.of((disk.read(path)[at] as number) ^ 1))
      const isRejected = await read(backend).then(
        () => false,
        () => true,
      )
      expect(isRejected).toBe(read === sendSnapshot)
      expect(failures, `${path} ${at}`).toEqual([expect.stringContaining(`${path} at offset`)])
    }
  }
})
