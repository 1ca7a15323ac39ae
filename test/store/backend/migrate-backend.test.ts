// Goal: a backend in data format 1 is migrated with its rows, and only if the disk has space. Method: engines in memory.
// test/suites/release/migration.test.ts has real files and crashes.
import { expect, test, vi } from 'vitest'
import { logIndex, ZERO_INDEX } from '../../../src/base/ids.js'
import { openLive } from '../../../src/member/compose/engine-lifecycle.js'
import { engineKey } from '../../../src/store/backend/buckets.js'
import { LIVE, stagedName } from '../../../src/store/backend/engine-names.js'
import { engineNames } from '../../../src/store/backend/open-engine.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { digests, putRow, readAndClose } from '../../server/datadir/database-fixture.js'
import { completed, openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { defer } from './store-fixture.js'

const rows = [putRow(2), putRow(3), putRow(4)]

async function withFormat1(name: string, stored = rows): Promise<SimulatedEngines> {
  const engines = new SimulatedEngines(defer)
  const engine = await openNamed(engines, name)
  const batch = engine.batch()
  for (const { key, value } of stored) batch.put(engineKey('key', key), value)
  await completed((done) => batch.write({ sync: true }, done))
  await completed((done) => engine.close(done))
  return engines
}

test.each([
  [LIVE, ZERO_INDEX],
  [stagedName(7), logIndex(7)],
])('the rows of %s move to segments, once', async (name, snapshot) => {
  const [engines, log, beforeSwitch] = [await withFormat1(name), new MemoryLog(), vi.fn()]
  for (let starts = 0; starts < 2; starts++) {
    const engine = await openLive(engines, snapshot, { log, beforeSwitch })
    expect(engine.segmentFiles.list().size).toBeGreaterThan(0)
    expect(await readAndClose(engine)).toEqual(digests(rows))
  }
  expect(beforeSwitch).toHaveBeenCalledOnce()
  expect(log.lines.slice(-2).map(({ message }) => message)).toEqual([
    'migrating the backend to data format 2',
    'migrated the backend to data format 2',
  ])
})

test('without enough free space, nothing is written', async () => {
  const [engines, beforeSwitch] = [await withFormat1(LIVE), vi.fn()]
  vi.spyOn(engines, 'freeBytes').mockReturnValue(1_000_000)
  await expect(openLive(engines, ZERO_INDEX, { beforeSwitch })).rejects.toThrow(
    'needs 17 MB of free disk space, but only 1.0 MB is available',
  )
  expect(await engineNames(engines)).toEqual([LIVE])
  expect(beforeSwitch).not.toHaveBeenCalled()
})

test('the space check counts keys twice, because the key index repeats them', async () => {
  const row = putRow(2)
  const value = KeyValue.encode({ ...KeyValue.decode(row.value), key: Buffer.alloc(2_000_000) })
  const engines = await withFormat1(LIVE, [{ ...row, value }])
  vi.spyOn(engines, 'freeBytes').mockReturnValue(20_000_000)
  await expect(openLive(engines, ZERO_INDEX, {})).rejects.toThrow('needs 21 MB of free disk space')
})
