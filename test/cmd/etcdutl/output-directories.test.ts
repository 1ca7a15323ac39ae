// Goal: a wrong output directory is rejected, and files that were there before are never deleted. Method: commands in this
// process on a restored data directory.
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { makeDataDirectory } from '../../../src/cmd/etcdutl/datadir/new-directory.js'
import { START_LOCK_NAME } from '../../../src/server/datadir/data-directory.js'
import { createDirectory, startWith } from '../../config/every-flag/running.js'
import { run, savedDatabase } from './offline.js'

async function setUp() {
  const base = createDirectory()
  const dataDir = join(base, 'data')
  const saved = await savedDatabase(base)
  const restore = (to: string, ...flags: readonly string[]) =>
    run('snapshot', 'restore', saved, '--data-dir', to, ...flags)
  await restore(dataDir)
  return { base, dataDir, restore }
}

test('a backup into a directory with a WAL leaves that WAL', async () => {
  const { base, dataDir } = await setUp()
  const walDir = join(dataDir, 'member/wal')
  const before = readdirSync(walDir)
  const output = ['--backup-dir', join(base, 'backup'), '--backup-wal-dir', walDir]
  const { err } = await run('backup', '--data-dir', dataDir, ...output)
  expect(readdirSync(walDir)).toEqual(before)
  expect(err).toContain('already contains a WAL')
})

test('the lock files of an interrupted start do not block a restore', async () => {
  const { base, restore } = await setUp()
  const [dataDir, walDir] = [join(base, 'output'), join(base, 'wal')]
  for (const directory of [dataDir, walDir]) {
    mkdirSync(directory)
    writeFileSync(join(directory, START_LOCK_NAME), '')
  }
  expect(await restore(dataDir, '--wal-dir', walDir)).toMatchObject({ code: 0 })
  expect(readdirSync(dataDir)).toEqual(['member'])
})

test('a failed run removes only its own files from the WAL directory', async () => {
  const [base, walDir] = [createDirectory(), createDirectory()]
  writeFileSync(join(walDir, 'notes'), '')
  const failing = makeDataDirectory({ dataDir: join(base, 'data'), walDir }, async () => {
    writeFileSync(join(walDir, '0.wal'), '')
    throw new Error('full')
  })
  await expect(failing).rejects.toThrow('full')
  expect(readdirSync(walDir)).toEqual(['notes'])
})

test('a directory of the user that is named "unfinished" is not deleted', async () => {
  const { base, dataDir, restore } = await setUp()
  const output = join(base, 'output')
  mkdirSync(join(output, 'unfinished/notes'), { recursive: true })
  expect((await restore(output)).err).toContain('not empty')
  const backup = await run('backup', '--data-dir', dataDir, '--backup-dir', output)
  expect(backup.err).toContain('needed for temporary files')
  expect(readdirSync(join(output, 'unfinished'))).toEqual(['notes'])
})

test('an empty output path is rejected', async () => {
  const { dataDir } = await setUp()
  expect((await run('export', dataDir, '--to=')).err).toContain('--to is empty')
  const backup = await run('backup', '--data-dir', dataDir, '--backup-dir=')
  expect(backup.err).toContain('--backup-dir is empty')
})

test.each(['member/leveldb', 'proxy/wal'])('%s is rejected as a WAL directory', async (path) => {
  const { base, restore } = await setUp()
  const dataDir = join(base, 'new')
  const walDir = join(dataDir, path)
  expect((await restore(dataDir, '--wal-dir', walDir)).err).toContain('is reserved')
  expect(existsSync(dataDir)).toBe(false)
  await expect(startWith([`--wal-dir=${walDir}`], dataDir)).rejects.toThrow('is reserved')
  await startWith([], dataDir)
})
