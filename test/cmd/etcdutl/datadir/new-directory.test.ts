// Goal: a data directory is created atomically, and an incomplete one is never taken for an empty
// one. Method: interrupt the creation at each step, as a kill would; then start a member, and
// repeat the command.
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

/** The paths of a member with this name, with its WAL inside or outside the data directory. */
const placeOf = (name: string, wal = `${name}/member/wal`) => ({
  dataDir: join(base, name),
  walDir: join(base, wal),
})

const write = (directory: string, name: string): void => {
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, name), '')
}

test('a directory is marked incomplete until all its content is written', async () => {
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

test("a failure restores the previous state, and keeps another run's output", async () => {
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

test('the next run removes the remains of a killed run, but not those of a running one', async () => {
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
  // Killed between the last two steps: the marker is gone, and the directory is not yet renamed.
  rmSync(join(place.dataDir, 'member'))
  mkdirSync(join(place.dataDir, 'unfinished/member/wal'), { recursive: true })
  expect(incompleteRestoreProblem(nodeDisk, place.dataDir)).toContain('is incomplete')
  removeIncomplete(place.dataDir)
  expect(readdirSync(place.dataDir)).toEqual([])
})
