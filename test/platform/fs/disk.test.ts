/**
 * Goal: the real disk's locks, permissions and errors work as on the host.
 * test/suites/contract/disk.test.ts checks the Disk contract.
 */
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createNodeDisk, nodeDisk } from '../../../src/platform/fs/disk.js'
import { IS_LINUX } from '../../../src/platform/operating-system.js'
import type { DiskError } from '../../../src/ports/disk.js'
import { systemError } from '../../support/system-errors.js'
import { linuxTest, unixTest } from '../../support/systems.js'

const newRoot = (): string => {
  mkdirSync('.tmp', { recursive: true })
  return mkdtempSync(join('.tmp', 'disk-'))
}

describe('the real disk', () => {
  let root: string
  beforeEach(() => {
    root = newRoot()
  })
  afterEach(() => {
    rmSync(root, { recursive: true })
  })

  const hasPerl = spawnSync('perl', ['-v']).status === 0

  test.runIf(IS_LINUX && hasPerl)(
    'holds a lock against other processes until the file is closed',
    () => {
      const path = join(root, 'a')
      const file = nodeDisk.open(path, { create: true, isDurable: true })
      // Another process: F_OFD_SETLK (37) on an open file of its own, as etcd does it.
      const script =
        'open(F, "+<", $ARGV[0]); my $lock = pack("s s x4 q q i x4", 1, 0, 0, 0, 0);' +
        'exit(fcntl(F, 37, $lock) ? 0 : 1)'
      const otherLocks = (): boolean => spawnSync('perl', ['-e', script, path]).status === 0
      expect(otherLocks()).toBe(true)
      expect(file.tryLock()).toBe('locked')
      expect(otherLocks()).toBe(false)
      file.close()
      expect(otherLocks()).toBe(true)
    },
  )

  unixTest('creates files and directories with owner-only permissions', () => {
    nodeDisk.makeDirectory(join(root, 'd'))
    nodeDisk.open(join(root, 'd', 'a'), { create: true, isDurable: false }).close()
    expect(statSync(join(root, 'd')).mode & 0o777).toBe(0o700)
    expect(statSync(join(root, 'd', 'a')).mode & 0o777).toBe(0o600)
  })

  linuxTest('reports a full disk as NO_SPACE, in asynchronous and synchronous writes', async () => {
    const full = nodeDisk.open('/dev/full', { create: false, isDurable: false })
    const error = await new Promise<DiskError | undefined>((resolve) =>
      full.write(new Uint8Array(10), 0, resolve),
    )
    expect(error).toMatchObject({ name: 'DiskError', code: 'NO_SPACE', path: '/dev/full' })
    expect(() => full.writeSync(new Uint8Array(10), 0)).toThrow(/^write \/dev\/full: ENOSPC/)
    full.close()
  })

  unixTest('names the operation and the path once in an error', () => {
    const path = join(root, 'file', 'below')
    nodeDisk.open(join(root, 'file'), { create: true, isDurable: false }).close()
    const text = `readdir ${path}: ENOTDIR: not a directory`
    expect(() => nodeDisk.list(path)).toThrow(expect.objectContaining({ message: text }))
  })

  unixTest('has separate error codes for existing files and denied permissions', () => {
    nodeDisk.makeDirectory(join(root, 'd'))
    nodeDisk.makeDirectory(join(root, 'e', 'f'))
    const codeOf = (work: () => void): unknown => {
      try {
        work()
      } catch (error) {
        return (error as DiskError).code
      }
      return undefined
    }
    expect(codeOf(() => nodeDisk.rename(join(root, 'd'), join(root, 'e')))).toBe('EXISTS')
    expect(codeOf(() => nodeDisk.read(join(root, 'd')))).toBe('IO')
    chmodSync(join(root, 'd'), 0o500)
    if (process.getuid?.() === 0) return
    expect(codeOf(() => nodeDisk.makeDirectory(join(root, 'd', 'x')))).toBe('DENIED')
  })

  test('completes a durable write only after an explicit sync, on platforms that need one', async () => {
    const synced: number[] = []
    let fail: NodeJS.ErrnoException | null = null
    const disk = createNodeDisk((descriptor, done) => {
      synced.push(descriptor)
      setImmediate(done, fail)
    })
    const write = (isDurable: boolean): Promise<unknown> => {
      const file = disk.open(join(root, `synced-${isDurable}`), { create: true, isDurable })
      return new Promise((resolve) =>
        file.write(new Uint8Array([1]), 0, (error) => {
          file.close()
          resolve(error?.message)
        }),
      )
    }
    expect(await write(false)).toBeUndefined()
    expect(synced).toHaveLength(0)
    expect(await write(true)).toBeUndefined()
    expect(synced).toHaveLength(1)
    fail = systemError('EIO', 'fdatasync')
    expect(await write(true)).toMatch(/^fdatasync .*synced-true: EIO/)
  })
})
