// Goal: a synced batch, and everything written before it, survives a power loss. Method: a real
// LevelDB with older log files, and a record of our own fsync calls.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import type * as Files from 'node:fs/promises'
import { basename, join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { LevelEngines } from '../../../src/platform/leveldb/level-engines.js'
import { IS_WINDOWS } from '../../../src/platform/operating-system.js'
import type { KeyValueEngine } from '../../../src/ports/key-value-engine.js'

const synced: string[] = []
vi.mock('node:fs/promises', async (importOriginal) => {
  const files = await importOriginal<typeof Files>()
  const open = async (path: string, flags: string): Promise<Files.FileHandle> => {
    const file = await files.open(path, flags)
    const sync = file.datasync.bind(file)
    file.datasync = () => {
      synced.push(basename(path))
      return sync()
    }
    return file
  }
  return { ...files, open }
})

const base = join(import.meta.dirname, '../../../.tmp')
mkdirSync(base, { recursive: true })
const parent = mkdtempSync(join(base, 'former-logs-'))
afterAll(() => rmSync(parent, { recursive: true, force: true }))

test('a synced batch also syncs older LevelDB log files', async () => {
  const engine = await new Promise<KeyValueEngine>((resolve, reject) => {
    new LevelEngines(parent).open('store', (failure, opened) =>
      opened === undefined ? reject(failure) : resolve(opened),
    )
  })
  // LevelDB removes such a log at any time. On Windows, a symbolic link needs a privilege.
  if (!IS_WINDOWS) symlinkSync('removed', join(parent, 'store/000001.log'))
  writeFileSync(join(parent, 'store/000002.log'), '')
  const write = (sync: boolean): Promise<void> =>
    new Promise((resolve, reject) => {
      const batch = engine.batch()
      batch.put(new Uint8Array([1]), new Uint8Array([2]))
      batch.write({ sync }, (failure) => (failure === undefined ? resolve() : reject(failure)))
    })
  await write(false)
  expect(synced).toEqual([])
  await write(true)
  expect(synced).toEqual(['000002.log'])
  await new Promise((resolve) => engine.close(resolve))
})
