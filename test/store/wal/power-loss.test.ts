/**
 * Goal: after a power loss during concurrent writes, the WAL opens and has every acknowledged
 * entry. Method: the simulated disk, entries of zeros and of text, and many restarts with a power
 * loss each.
 */
import { expect, test } from 'vitest'
import { validSnapshots } from '../../../src/store/wal/valid-snapshots.js'
import { Wal } from '../../../src/store/wal/wal.js'
import { SimulatedDisk } from '../../suites/simulation/world/disk.js'
import { Prng } from '../../suites/simulation/world/prng.js'
import { testSeed } from '../../support/test-seed.mjs'
import { BEGINNING, DIRECTORY, entryAt, METADATA, stateOf } from './wal-under-test.js'

const LIVES = 8
const SEEDS = 10

function run(seed: number): void {
  const prng = new Prng(seed)
  let inFlight: (() => void)[] = []
  const disk = new SimulatedDisk(
    { latencyUs: () => 0, complete: (_delayUs, task) => inFlight.push(task) },
    prng,
    seed % 2 === 0 ? 'windows' : 'posix',
  )
  disk.makeDirectory('member')
  disk.syncDirectory('')
  const options = { disk, directory: DIRECTORY, segmentBytes: prng.between(2000, 40_000) }
  let wal = Wal.create({ ...options, metadata: METADATA })
  let values: string[] = []
  for (let life = 0; life < LIVES; life++) {
    let acknowledged = values.length
    const steps = prng.between(1, 60)
    const sizeMax = prng.perMille(300) ? 10_000 : 700
    for (let step = 0; step < steps; step++) {
      if (prng.perMille(550)) {
        const entries = Array.from({ length: prng.between(0, 3) }, () => {
          const letter = prng.perMille(300) ? '\0' : String.fromCharCode(97 + prng.below(26))
          values.push(letter.repeat(prng.below(sizeMax)))
          return entryAt(values.length, values.at(-1))
        })
        const upTo = values.length
        const mustSync = entries.length > 0 || prng.perMille(300)
        wal.save({ entries, hardState: stateOf(acknowledged), mustSync }, (error) => {
          expect(error).toBeUndefined()
          if (mustSync) acknowledged = upTo
        })
      } else inFlight.splice(prng.below(inFlight.length), 1)[0]?.()
    }
    inFlight = []
    disk.powerLoss()
    validSnapshots({ disk, directory: DIRECTORY })
    const opened = Wal.open({ ...options, from: BEGINNING })
    wal = opened.wal
    expect(opened.entries.length).toBeGreaterThanOrEqual(acknowledged)
    values = values.slice(0, opened.entries.length)
    const read = opened.entries.map(({ data }) => Buffer.from(data).toString('latin1'))
    expect(read.join('|') === values.join('|')).toBe(true)
  }
}

test('the WAL survives a power loss with several writes in flight', () => {
  const first = testSeed()
  for (let seed = first; seed < first + SEEDS; seed++) {
    try {
      run(seed)
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error })
    }
  }
})
