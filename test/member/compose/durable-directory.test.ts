// Goal: a directory with durable content survives a power loss. Method: a disk that records its
// operations.
import { expect, test } from 'vitest'
import { makeDurableDirectory } from '../../../src/member/compose/durable-directory.js'
import { MemoryDisk } from '../../store/wal/memory-disk.js'

test.each([
  ['data/member/snap', ['make data', 'sync .', 'make data/member', 'sync data']],
  ['/data/member/snap', ['make /data', 'sync /', 'make /data/member', 'sync /data']],
])('each missing parent of %s is created and synced first', (path, parents) => {
  const disk = new MemoryDisk()
  const story: string[] = []
  const make = disk.makeDirectory.bind(disk)
  disk.makeDirectory = (made) => {
    story.push(`make ${made}`)
    make(made)
  }
  disk.syncDirectory = (synced?: string) => void story.push(`sync ${synced}`)
  makeDurableDirectory(disk, path)
  expect(story).toEqual([...parents, `make ${path}`, `sync ${path.slice(0, -'/snap'.length)}`])
  makeDurableDirectory(disk, path)
  expect(story).toHaveLength(6)
})
