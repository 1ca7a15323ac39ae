// Goal: the real, simulated and in-memory disks satisfy the same contract.
import { fdatasync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createNodeDisk, nodeDisk } from '../../../src/platform/fs/disk.js'
import { MemoryDisk } from '../../store/wal/memory-disk.js'
import { SimulatedDisk } from '../simulation/world/disk.js'
import { Prng } from '../simulation/world/prng.js'
import { diskContract } from './disk.contract.js'

diskContract('node:fs', () => {
  mkdirSync('.tmp', { recursive: true })
  const root = mkdtempSync(join('.tmp', 'disk-'))
  return { disk: nodeDisk, root, cleanUp: () => rmSync(root, { recursive: true }) }
})

diskContract('node:fs where a write needs a sync of its own', () => {
  const root = mkdtempSync(join('.tmp', 'disk-'))
  return { disk: createNodeDisk(fdatasync), root, cleanUp: () => rmSync(root, { recursive: true }) }
})

diskContract('in memory', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('root')
  return { disk, root: 'root', cleanUp: () => undefined }
})

// Each seed decides differently what survives a power loss.
for (let seed = 1; seed <= 10; seed++) {
  diskContract(`the simulated one, seed ${seed}`, () => {
    const complete = (_delayUs: number, task: () => void): void => void setImmediate(task)
    const disk = new SimulatedDisk({ latencyUs: () => 0, complete }, new Prng(seed))
    disk.makeDirectory('root')
    disk.syncDirectory('.')
    return { disk, root: 'root', powerLoss: () => disk.powerLoss(), cleanUp: () => undefined }
  })
}
