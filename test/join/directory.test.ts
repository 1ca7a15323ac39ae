// Goal: a join's marker file can be read back, and no data is ever deleted. Method: a temporary
// directory on the real disk, with a fake member start.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { readJoinMarker, removeMarkers, writeJoinMarker } from '../../src/join/marker-files.js'
import { startOrRejoin } from '../../src/join/rejoin.js'
import { isSetAside, SET_ASIDE_MAX, setAside } from '../../src/join/removed-member-data.js'
import { nodeDisk } from '../../src/platform/fs/disk.js'
import { KeptLog } from './test-cluster.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync('.tmp/join-')
afterAll(() => rmSync(directory, { recursive: true }))

function dataDirectory(name: string): { dataDir: string; walDir: string } {
  const dataDir = join(directory, name)
  mkdirSync(join(dataDir, 'member/wal'), { recursive: true })
  writeFileSync(join(dataDir, 'member/wal/0.wal'), 'log')
  return { dataDir, walDir: `${dataDir}/member/wal` }
}

const JOIN = { urls: ['http://m1:2379'], token: '', user: '', password: '', hasFounders: false }

test('the join marker round-trips, and a truncated one is ignored', () => {
  const { dataDir } = dataDirectory('note')
  expect(readJoinMarker(nodeDisk, dataDir)).toBeUndefined()
  writeJoinMarker(nodeDisk, dataDir, { clusterPeerUrls: ['http://m1:2380'] })
  expect(readJoinMarker(nodeDisk, dataDir)).toEqual({ clusterPeerUrls: ['http://m1:2380'] })
  writeFileSync(join(dataDir, 'member/joining.json'), '{"clusterPeer')
  expect(readJoinMarker(nodeDisk, dataDir)).toBeUndefined()
  removeMarkers(nodeDisk, dataDir)
  removeMarkers(nodeDisk, dataDir)
  expect(readdirSync(join(dataDir, 'member'))).toEqual(['wal'])
})

test('data and a separate WAL directory are set aside under a free name, up to a limit', () => {
  const place = dataDirectory('aside')
  const walDir = join(directory, 'own-log')
  // The directory may be a mount point, so it stays, with the files that are not the member's.
  mkdirSync(join(walDir, 'lost+found'), { recursive: true })
  const walFiles = ['0.wal', '1.wal', '1.wal.broken']
  for (const name of walFiles) writeFileSync(join(walDir, name), '')
  setAside(nodeDisk, { ...place, walDir }, new KeptLog())
  expect(existsSync(join(place.dataDir, 'member-removed-1/wal/0.wal'))).toBe(true)
  expect(readdirSync(walDir)).toEqual(['lost+found', 'removed-1'])
  expect(readdirSync(join(walDir, 'removed-1'))).toEqual(walFiles)
  for (let number = 2; number <= SET_ASIDE_MAX; number++)
    setAside(nodeDisk, dataDirectory('aside'), new KeptLog())
  expect(readdirSync(place.dataDir).every(isSetAside)).toBe(true)
  const full = dataDirectory('aside')
  writeFileSync(join(walDir, '0.wal'), '')
  expect(() => setAside(nodeDisk, { ...full, walDir }, new KeptLog())).toThrow(
    'delete the ones that are no longer',
  )
  expect(existsSync(join(place.dataDir, 'member/wal/0.wal'))).toBe(true)
  expect(existsSync(join(walDir, '0.wal'))).toBe(true)
})

test('a member that was removed while it was down sets its data aside and restarts', async () => {
  const place = dataDirectory('removed')
  const ends: string[] = []
  const found: boolean[] = []
  const server = await startOrRejoin({
    config: { ...place, join: JOIN },
    disk: nodeDisk,
    log: new KeptLog(),
    assertDataIsObsolete: async () => undefined,
    onEnd: (reason) => ends.push(reason),
    start: async (onEnd) => {
      found.push(existsSync(place.walDir))
      if (found.length === 2) return onEnd
      onEnd('removed', 'removed')
      throw new Error('removed')
    },
  })
  expect(found).toEqual([true, false])
  expect(ends).toEqual([])
  server('removed', 'by an operator')
  expect(ends).toEqual(['removed'])
})

test('data stays in place without --join, and after any other failure', async () => {
  const place = dataDirectory('stays')
  const ends: string[] = []
  const start = (reason: 'failed' | 'removed', join: typeof JOIN | undefined) =>
    startOrRejoin({
      config: { ...place, join },
      disk: nodeDisk,
      log: new KeptLog(),
      assertDataIsObsolete: async () => undefined,
      onEnd: (ended) => ends.push(ended),
      start: async (onEnd) => {
        onEnd(reason, reason)
        throw new Error(reason)
      },
    })
  await expect(start('removed', undefined)).rejects.toThrow('removed')
  await expect(start('failed', JOIN)).rejects.toThrow('failed')
  expect(ends).toEqual(['removed', 'failed'])
  expect(readdirSync(place.dataDir)).toEqual(['member'])
})
