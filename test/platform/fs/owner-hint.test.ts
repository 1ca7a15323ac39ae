// Goal: a permission error names the owner of the directory. Method: a directory of another user,
// and real system errors.
import { chownSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect } from 'vitest'
import { failureWithOwner, ownerHint } from '../../../src/platform/fs/owner-hint.js'
import { systemError } from '../../support/system-errors.js'
import { unixTest } from '../../support/systems.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync('.tmp/directory-owner-')
afterAll(() => rmSync(directory, { recursive: true }))

/** Like a DiskError: it has our code, and the system error as its cause. */
class DiskFailure extends Error {
  readonly code = 'DENIED'
  readonly path = directory
}

unixTest("the hint names the directory's owner and the process's user", () => {
  const me = process.getuid?.() ?? 0
  // Only root can change a directory's owner; other users test with /, which they do not own.
  const theirs = me === 0 ? join(directory, 'theirs') : '/'
  mkdirSync(theirs, { recursive: true })
  if (me === 0) chownSync(theirs, 12345, 12345)
  const path = join(theirs, 'not', 'there')
  const hint = ownerHint(path, 'EACCES')
  const owner = me === 0 ? 12345 : 0
  expect(hint).toContain(`${theirs} belongs to user ${owner}, group ${owner}`)
  expect(hint).toContain(`this process runs as user ${me}`)
  expect(hint).toMatch(/belongs to user (\d+),.* --user \1\)$/)
  expect(ownerHint(theirs, 'ENOSPC')).toBe('')
  expect(ownerHint(directory, 'EACCES')).toBe('')
  const cause = systemError('EACCES', 'mkdir', path)
  expect(failureWithOwner(new DiskFailure('cannot begin', { cause }))).toBe(`cannot begin${hint}`)
  expect(failureWithOwner(new Error('cannot begin'))).toBe('cannot begin')
})
