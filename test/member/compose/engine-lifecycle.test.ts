// Goal: a received snapshot replaces the backend atomically, even across a crash. Method: send the
// snapshot of a backend with one key in small chunks to in-memory engines.
import { expect, test, vi } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import {
  openLive,
  type StageDatabase,
  stageSnapshot,
} from '../../../src/member/compose/engine-lifecycle.js'
import type { SnapshotBody } from '../../../src/ports/peer-network.js'
import { promisedVoid } from '../../../src/store/backend/promised.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { applied, closed, defer, openFixture, put } from '../../store/backend/store-fixture.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'

const INDEX = logIndex(7)

async function snapshotBytes(): Promise<Buffer> {
  const { backend, store } = await openFixture()
  put(store, 'a', 'v')
  applied(backend, INDEX)
  const body = await new Promise<SnapshotBody | undefined>((resolve) =>
    backend.whole.openSnapshot(
      (_, content) => resolve(content?.body),
      () => undefined,
      'segments',
    ),
  )
  const chunks: Uint8Array[] = []
  for (let chunk = await body?.next(); chunk !== undefined; chunk = await body?.next())
    chunks.push(chunk)
  body?.close()
  return Buffer.concat(chunks)
}

async function* inChunks(bytes: Uint8Array, onEnd = () => {}): AsyncGenerator<Uint8Array> {
  try {
    for (let at = 0; at < bytes.length; at += 7) yield bytes.subarray(at, at + 7)
  } finally {
    onEnd()
  }
}

/** The keys that a member has when it starts from a snapshot, and its log messages. */
async function startAt(engines: SimulatedEngines, index: number) {
  const log = new MemoryLog()
  const engine = await openLive(engines, logIndex(index), { log })
  await promisedVoid((done) => engine.close(done))
  const { backend, store, staged } = await openFixture({ engines })
  await closed(backend)
  return { keys: store.liveKeyCount, staged, lines: log.lines }
}

test.each([
  [6, { keys: 0, staged: [INDEX], lines: [] }],
  [
    7,
    {
      keys: 1,
      staged: [],
      lines: [{ message: 'Recovering from snapshot backend', fields: { 'snapshot-index': 7 } }],
    },
  ],
  [8, { keys: 0, staged: [], lines: [] }],
])('a start at snapshot %i keeps, installs or drops the content of snapshot 7', async (index, expected) => {
  const engines = new SimulatedEngines(defer)
  const stageDatabase = vi.fn()
  await stageSnapshot(engines, INDEX, inChunks(await snapshotBytes()), { stageDatabase })
  expect(await startAt(engines, index)).toEqual(expected)
  expect(stageDatabase).not.toHaveBeenCalled()
})

test.each([
  0, 3, -1,
])('a snapshot truncated at byte %i is rejected, and the next one is accepted', async (end) => {
  const [engines, bytes] = [new SimulatedEngines(defer), await snapshotBytes()]
  await expect(stageSnapshot(engines, INDEX, inChunks(bytes.subarray(0, end)))).rejects.toThrow()
  expect(await startAt(engines, INDEX)).toEqual({ keys: 0, staged: [], lines: [] })
  await stageSnapshot(engines, INDEX, inChunks(bytes))
  expect((await startAt(engines, INDEX)).keys).toBe(1)
})

test('an etcd database file is passed whole to its own reader, or discarded if there is none', async () => {
  const file = Buffer.alloc(100, 1)
  file.writeUInt32LE(0xed0c_daed, 16)
  const engines = new SimulatedEngines(defer)
  const read: unknown[] = []
  const stageDatabase: StageDatabase = async (index, body) => {
    const chunks: Uint8Array[] = []
    for await (const chunk of body) chunks.push(chunk)
    read.push(index, Buffer.concat(chunks))
  }
  await stageSnapshot(engines, INDEX, inChunks(file), { stageDatabase })
  expect(read).toEqual([INDEX, file])
  const onEnd = vi.fn()
  await expect(stageSnapshot(engines, INDEX, inChunks(file, onEnd))).rejects.toThrow()
  expect(onEnd).toHaveBeenCalledOnce()
})

test.each([
  ['exceeds its budget', 0, false],
  ['finds the disk full', 2 ** 30, true],
])('a snapshot that %s fails with ENOSPC and leaves nothing behind', async (_, budgetBytes, isFull) => {
  const engines = new SimulatedEngines(defer)
  engines.disk.isFull = isFull
  const space = { snapshotBudgetBytes: () => budgetBytes }
  const staging = stageSnapshot(engines, INDEX, inChunks(await snapshotBytes()), { space })
  await expect(staging).rejects.toMatchObject({ code: 'ENOSPC' })
  expect(engines.directories().names()).toEqual([])
})
