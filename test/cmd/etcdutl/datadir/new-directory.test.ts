// Goal: a data directory is made whole or not at all, and none that is half-made is taken for an empty one. Method: the making
// is stopped at each step, as a kill would do it; then a member, and the same command again.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import {
  makeDataDirectory,
  removeIncomplete,
} from '../../../../src/cmd/etcdutl/datadir/new-directory.js'
import { nodeDisk } from '../../../../src/platform/fs/disk.js'
import { incompleteRestoreProblem } from '../../../../src/server/datadir/incomplete-restore.js'

const base = mkdtempSync(join(tmpdir(), 'etcdutl-'))
afterAll(() => rmSync(base, { recursive: true }))

/** Where a member of this name has its data, with its log inside or beside it. */
const placeOf = (name: string, wal = `${name}/member/wal`) => ({
  dataDir: join(base, name),
  walDir: join(base, wal),
})

const write = (folder: string, name: string): void => {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, name), '')
}

test('a directory gets its content when all of it is there', async () => {
  const place = placeOf('whole')
  await makeDataDirectory(place, async ({ dataDir, walDir }) => {
    write(walDir, '0.wal')
    write(join(dataDir, 'member/snap'), 'db')
    expect(existsSync(place.walDir)).toBe(false)
    expect(incompleteRestoreProblem(nodeDisk, place.dataDir)).toContain('is incomplete: a restore')
  })
  expect(readdirSync(place.dataDir)).toEqual(['member'])
  expect(readdirSync(place.walDir)).toEqual(['0.wal'])
  expect(incompleteRestoreProblem(nodeDisk, place.dataDir)).toBeUndefined()
})

test('what fails leaves everything as it was, and what another run has made stays', async () => {
  const place = placeOf('failed', 'log-of-failed')
  const fail = async ({ dataDir, walDir }: typeof place): Promise<void> => {
    write(walDir, '0.wal')
    write(join(dataDir, 'member/snap'), 'db')
    throw new Error('full')
  }
  await expect(makeDataDirectory(place, fail)).rejects.toThrow('full')
  expect([existsSync(place.dataDir), existsSync(place.walDir)]).toEqual([false, false])
  mkdirSync(place.dataDir)
  mkdirSync(place.walDir)
  await expect(makeDataDirectory(place, fail)).rejects.toThrow('full')
  expect([readdirSync(place.dataDir), readdirSync(place.walDir)]).toEqual([[], []])
  write(join(place.dataDir, 'member'), 'of-the-other')
  await expect(makeDataDirectory(place, fail)).rejects.toThrow('file exists')
  expect(readdirSync(join(place.dataDir, 'member'))).toEqual(['of-the-other'])
})

test('what a kill left is removed by the next run, unless the first is at work', async () => {
  const place = placeOf('killed', 'log-of-killed')
  void makeDataDirectory(place, async ({ walDir }) => {
    write(walDir, '0.wal')
    return new Promise(() => undefined)
  })
  removeIncomplete(place.dataDir)
  expect([readdirSync(place.dataDir), existsSync(place.walDir)]).toEqual([[], false])
  const other = `\n\n${JSON.stringify({ process: process.ppid })}\n`
  writeFileSync(join(place.dataDir, 'member'), other)
  expect(() => removeIncomplete(place.dataDir)).toThrow(`process ${process.ppid} writes`)
  // Killed between the last two steps: the marker is gone, and the folder has not its name yet.
  rmSync(join(place.dataDir, 'member'))
  mkdirSync(join(place.dataDir, 'unfinished/member/wal'), { recursive: true })
  expect(incompleteRestoreProblem(nodeDisk, place.dataDir)).toContain('is incomplete')
  removeIncomplete(place.dataDir)
  expect(readdirSync(place.dataDir)).toEqual([])
})
