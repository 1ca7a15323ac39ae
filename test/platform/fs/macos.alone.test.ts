// Goal: the disk locks and flushes on macOS. Method: select its code, which also runs on Linux.
import { closeSync, existsSync, fdatasync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { flockDescriptor } from '../../../src/platform/fs/file-lock.js'

vi.mock('../../../src/platform/operating-system.js', () => ({ IS_LINUX: false, IS_WINDOWS: false }))
vi.mock('node:fs', async (load) => {
  const real = await load<typeof import('node:fs')>()
  return { ...real, fdatasync: vi.fn(real.fdatasync) }
})

mkdirSync('.tmp', { recursive: true })
const root = mkdtempSync('.tmp/macos-')
afterAll(() => rmSync(root, { recursive: true }))

test.runIf(existsSync('/usr/bin/perl'))('a lock is flock(2), and needs no program in PATH', () => {
  vi.stubEnv('PATH', root)
  const file = nodeDisk.open(join(root, 'locked'), { create: true, isDurable: false })
  const [one, two] = [openSync(file.path, 'r'), openSync(file.path, 'r')]
  expect(file.tryLock()).toBe('locked')
  expect(flockDescriptor(one, 'shared')).toBe('held')
  file.close()
  expect(flockDescriptor(one, 'shared')).toBe('locked')
  expect(flockDescriptor(two, 'shared')).toBe('locked')
  expect(flockDescriptor(two, 'exclusive')).toBe('held')
  for (const descriptor of [one, two]) closeSync(descriptor)
})

test('a durable write does not rely on O_DSYNC', async () => {
  const file = nodeDisk.open(join(root, 'flushed'), { create: true, isDurable: true })
  await new Promise((done) => file.write(Uint8Array.of(1), 0, done))
  file.close()
  expect(fdatasync).toHaveBeenCalledOnce()
})
