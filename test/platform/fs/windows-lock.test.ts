// Goal: only an unusable temporary directory lets a member on Windows continue without a lock.
// Method: cause real system errors, which are the same on every system.
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { lockOnWindows } from '../../../src/platform/fs/windows-lock.js'

test('locks are unsupported without a temporary directory', () => {
  const descriptor = openSync(import.meta.filename, 'r')
  onTestFinished(() => {
    vi.unstubAllEnvs()
    closeSync(descriptor)
  })
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, join(import.meta.dirname, 'missing'))
  expect(lockOnWindows(descriptor)).toBe('unsupported')
})

test('an unexpected error is thrown', () => {
  const unusedDescriptor = 1_000_000
  expect(() => lockOnWindows(unusedDescriptor)).toThrow('EBADF')
})
