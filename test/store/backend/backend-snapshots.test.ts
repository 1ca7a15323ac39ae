// Goal: a backend snapshot is consistent and is transferred to another member atomically; hashes
// match etcd's. Method: the simulated engine, with a crash at every step and each part of a stream
// corrupted; LevelDB for one round trip.
import { mkdirSync, mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import { logIndex } from '../../../src/base/ids.js'
import { stageSnapshot } from '../../../src/member/compose/engine-lifecycle.js'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import type { KeyValueEngine, KeyValueEngines } from '../../../src/ports/key-value-engine.js'
import type { Backend } from '../../../src/store/backend/backend.js'
import { BUCKETS } from '../../../src/store/backend/buckets.js'
import { discardStaged, installStaged, openEngine } from '../../../src/store/backend/open-engine.js'
import { SNAPSHOT_MAGIC } from '../../../src/store/backend/snapshot-format.js'
import type { StoreSnapshot } from '../../../src/store/backend/snapshot-stream.js'
import { completed, given, openNamed } from '../../suites/contract/key-value-engine.contract.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import {
  applied,
  bucketOf,
  bytes,
  closed,
  compacted,
  defer,
  flushed,
  hashKvOf,
  openFixture,
  put,
  remove,
} from './store-fixture.js'

const hashOf = (backend: Backend): Promise<number> =>
  new Promise((resolve) => backend.whole.hash(resolve))

async function snapshotOf(backend: Backend): Promise<StoreSnapshot> {
  const snapshot = await given<StoreSnapshot | undefined>((done) =>
    backend.whole.openSnapshot(done),
  )
  if (snapshot === undefined) throw new Error('no snapshot')
  return snapshot
}

async function chunksOf(snapshot: StoreSnapshot): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = []
  for (;;) {
    const chunk = await snapshot.body.next()
    if (chunk === undefined) break
    chunks.push(chunk)
  }
  snapshot.body.close()
  snapshot.body.close()
  return chunks
}

async function receive(
  engines: KeyValueEngines,
  index: number,
  chunks: readonly Uint8Array[],
): Promise<void> {
  await stageSnapshot(engines, logIndex(index), Readable.from(chunks))
}

test('buckets are hashed in name order, excluding the consistent index', async () => {
  const { backend } = await openFixture()
  const names = (until: string): string => BUCKETS.filter((name) => name <= until).join('')
  const empty = bytes(BUCKETS.join(''))
  expect(await hashOf(backend)).toBe(crc32c(empty))
  applied(backend, 5)
  expect(await hashOf(backend)).toBe(crc32c(empty))
  backend.rows.putMeta('confState', bytes('{}'))
  backend.put('auth', bytes('authEnabled'), bytes('\x01'))
  const rest = BUCKETS.filter((name) => name > 'auth').join('')
  const expected = `${names('auth')}authEnabled\x01${rest}confState{}`
  expect(await hashOf(backend)).toBe(crc32c(bytes(expected)))
})

describe('snapshot', () => {
  async function filled(engines: KeyValueEngines): ReturnType<typeof openFixture> {
    const fixture = await openFixture({ engines })
    for (let at = 0; at < 700; at++) put(fixture.store, `k${at % 50}`, `v${at}`)
    remove(fixture.store, 'k7')
    fixture.backend.put('auth', bytes('authEnabled'), bytes('\x01'))
    applied(fixture.backend, 701)
    return fixture
  }
  /** Closes the live engine and replaces it with the staged one. */
  async function install(engines: KeyValueEngines, index: number): Promise<void> {
    const engine = await installStaged(engines, index)
    await completed((done) => engine.close(done))
  }

  test.each(['LevelDB', 'simulated'])('transfers all data to another member (%s)', async (kind) => {
    mkdirSync('.tmp', { recursive: true })
    const directory = mkdtempSync(join('.tmp', 'backend-'))
    const create = (name: string): KeyValueEngines =>
      kind === 'LevelDB' ? new LevelEngines(join(directory, name)) : new SimulatedEngines(defer)
    const source = await filled(create('a'))
    source.store.compact(300)
    await compacted(source.store)
    const snapshot = await snapshotOf(source.backend)
    expect(snapshot.index).toBe(701)
    const hash = await hashKvOf(source.store, 0)
    put(source.store, 'later', 'not in it')
    source.store.compact(600)
    await compacted(source.store)
    await completed((done) => source.backend.defragment(done))
    const chunks = await chunksOf(snapshot)
    const engines = create('b')
    const target = await openFixture({ engines })
    put(target.store, 'other', 'state')
    await receive(engines, 701, chunks)
    await closed(target.backend)
    const waiting = await openFixture({ engines })
    expect(waiting.staged).toEqual([701])
    expect(waiting.store.liveKeyCount).toBe(1)
    await closed(waiting.backend)
    await install(engines, 701)
    const moved = await openFixture({ engines })
    expect(moved.staged).toEqual([])
    expect(moved.backend.consistentIndex).toBe(701)
    expect(await hashKvOf(moved.store, 0)).toEqual(hash)
    expect(await bucketOf(moved.backend, 'auth')).toBe('authEnabled=\x01')
    await closed(moved.backend)
    await closed(source.backend)
    await rm(directory, { recursive: true, force: true })
  })

  test('in stream version 1 is rejected with the release that the sender needs', async () => {
    const stream = [Uint8Array.of(...SNAPSHOT_MAGIC, 1)]
    await expect(receive(new SimulatedEngines(defer), 1, stream)).rejects.toThrow(
      'stream version 1 is not supported; every member must run release 2.0.0 or later',
    )
  })

  test('is accepted in any chunks, and rejected if a byte is wrong or missing', async () => {
    const source = await filled(new SimulatedEngines(defer))
    const chunks = await chunksOf(await snapshotOf(source.backend))
    const whole = Uint8Array.from(chunks.flatMap((chunk) => [...chunk]))
    const engines = new SimulatedEngines(defer)
    const cut = (size: number): Uint8Array[] =>
      Array.from({ length: Math.ceil(whole.length / size) }, (_, at) =>
        whole.slice(at * size, (at + 1) * size),
      )
    for (const size of [7, 100, 4096, whole.length]) await receive(engines, size, cut(size))
    for (let at = 0; at < whole.length; at += 997) {
      const broken = whole.slice()
      broken[at] = (broken[at] ?? 0) ^ 0x40
      await expect(receive(engines, 1, [broken])).rejects.toThrow(
        /invalid backend snapshot|a row cannot be read|follows/,
      )
      await expect(receive(engines, 1, [whole.slice(0, at)])).rejects.toThrow('truncated')
    }
    const longer = [whole, new Uint8Array(1)]
    await expect(receive(engines, 1, longer)).rejects.toThrow()
    const names = await given<readonly string[]>((done) => engines.list(done))
    expect(names.filter((name) => name.includes('receiving') || name.includes('01.st'))).toEqual([])
    await discardStaged(engines, 1e9)
    expect(await given<readonly string[]>((done) => engines.list(done))).toEqual([])
  })

  test('received twice does not disturb the one being installed', async () => {
    const source = await filled(new SimulatedEngines(defer))
    const chunks = await chunksOf(await snapshotOf(source.backend))
    const engines = new SimulatedEngines(defer)
    await closed((await openFixture({ engines })).backend)
    await receive(engines, 701, chunks)
    // The second transfer may finish before, during or after the first replaces the live engine.
    for (let turns = 0; turns < 12; turns++) {
      const again = receive(engines, 701, chunks)
      for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve))
      await Promise.all([install(engines, 701), again])
      const installed = await openFixture({ engines })
      expect(installed.backend.consistentIndex).toBe(701)
      await closed(installed.backend)
      await receive(engines, 701, chunks)
    }
  })

  test('is installed atomically, with a crash at any step', async () => {
    const source = await filled(new SimulatedEngines(defer))
    const chunks = await chunksOf(await snapshotOf(source.backend))
    const outcomes: string[] = []
    for (let stepsLeft = 0; stepsLeft < 12; stepsLeft++) {
      const engines = new SimulatedEngines(defer)
      const old = await openFixture({ engines })
      put(old.store, 'old', 'state')
      applied(old.backend, 3)
      await receive(engines, 701, chunks)
      await closed(old.backend)
      let left = stepsLeft
      const counted = new Proxy<KeyValueEngines>(engines, {
        get(target, name: keyof KeyValueEngines) {
          return (...parameters: readonly unknown[]): void => {
            // The process has exited, so the call neither runs nor completes.
            if (left-- > 0) (target[name] as (...all: readonly unknown[]) => void)(...parameters)
          }
        },
      })
      void installStaged(counted, 701)
      for (let turns = 0; turns < 20; turns++) await new Promise((resolve) => setImmediate(resolve))
      engines.crash()
      const after = await openFixture({ engines })
      const { liveKeyCount } = after.store
      outcomes.push(
        `${after.backend.consistentIndex}:${liveKeyCount} staged ${after.staged.length}`,
      )
      await closed(after.backend)
    }
    const isOld = outcomes.filter((one) => one === '3:1 staged 1').length
    expect(new Set(outcomes)).toEqual(new Set(['3:1 staged 1', '701:49 staged 0']))
    expect(outcomes.slice(0, isOld).every((one) => one.startsWith('3:'))).toBe(true)
  })

  test.each([
    false,
    true,
  ])('matches its index despite later writes (thread is early: %s)', async (isEarly) => {
    const engines = new SimulatedEngines(defer, () => isEarly)
    const { backend, store } = await openFixture({ engines })
    put(store, 'a', '1')
    applied(backend, 1)
    await flushed(backend)
    // The snapshot needs no flush, and excludes writes made while it is being opened.
    const opening = snapshotOf(backend)
    put(store, 'a', '2')
    applied(backend, 2)
    const writing = flushed(backend)
    const snapshot = await opening
    expect(snapshot.index).toBe(1)
    await receive(engines, 1, await chunksOf(snapshot))
    await writing
    expect(backend.writtenIndex).toBe(2)
    await closed(backend)
    await install(engines, 1)
    const moved = await openFixture({ engines })
    expect(moved.backend.consistentIndex).toBe(1)
    expect(moved.store.currentRevision).toBe(2)
    await closed(moved.backend)
  })

  test('leaks no engine handles', async () => {
    const engines = new SimulatedEngines(defer)
    const { backend, store } = await filled(engines)
    await chunksOf(await snapshotOf(backend))
    const body = (await snapshotOf(backend)).body
    await body.next()
    body.close()
    await expect(body.next()).rejects.toThrow('closed')
    await hashOf(backend)
    await hashKvOf(store, 0)
    await bucketOf(backend, 'lease')
    expect(engines.openHandles).toBe(0)
    await closed(backend)
  })
})

test('a snapshot whose last write failed can be received again', async () => {
  const { backend, store } = await openFixture()
  put(store, 'a', '1')
  const chunks = await chunksOf(await snapshotOf(backend))
  const engines = new SimulatedEngines(defer)
  const open = engines.open.bind(engines)
  engines.open = (name, done) =>
    open(name, (failure, engine) => {
      if (engine !== undefined && name === 'leveldb.receiving') failLastWrite(engine)
      done(failure, engine)
    })
  await expect(receive(engines, 5, chunks)).rejects.toThrow('the engine')
  engines.open = open
  await receive(engines, 5, chunks)
  expect(await given<readonly string[]>((done) => engines.list(done))).toEqual([
    'leveldb.0000000000000005.staged',
  ])
  await closed(backend)

  function failLastWrite(engine: KeyValueEngine): void {
    const batch = engine.batch.bind(engine)
    engine.batch = () => {
      const made = batch()
      const write = made.write.bind(made)
      made.write = (options, done) => {
        engines.failsNextWrite = options.sync
        write(options, done)
      }
      return made
    }
  }
})

test('startup removes a partially received snapshot', async () => {
  const engines = new SimulatedEngines(defer)
  await openNamed(engines, 'leveldb.receiving')
  engines.crash()
  const opened = await openEngine(engines)
  expect(await given<readonly string[]>((done) => engines.list(done))).toEqual(['leveldb'])
  await completed((done) => opened.engine.close(done))
})
