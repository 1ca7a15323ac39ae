// Goal: real and simulated segment files keep the same contract.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import { promised } from '../../../src/store/backend/promised.js'
import { SimulatedEngines } from '../simulation/world/engine.js'
import { segmentFilesContract } from './segment-files.contract.js'

segmentFilesContract('a directory', () => {
  mkdirSync('.tmp', { recursive: true })
  const directory = mkdtempSync(join('.tmp', 'segments-'))
  const engines = new LevelEngines(directory)
  onTestFinished(() => engines.close().then(() => rmSync(directory, { recursive: true })))
  return { open: () => promised((done) => engines.open('backend', done)) }
})

segmentFilesContract('the simulator', () => {
  const engines = new SimulatedEngines((task) => setImmediate(task))
  return {
    open: () => promised((done) => engines.open('backend', done)),
    powerLoss: () => engines.powerLoss((count) => count),
  }
})
