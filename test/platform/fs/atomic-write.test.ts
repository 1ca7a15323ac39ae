// Goal: a file is replaced atomically. Method: a failing write over an existing file.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { writeFileAtomically } from '../../../src/platform/fs/atomic-write.js'

test('a successful write replaces the file, and a failed one leaves it unchanged', () => {
  const directory = mkdtempSync(join(tmpdir(), 'whole-file-'))
  const path = join(directory, 'page')
  writeFileAtomically(path, 'first', 0o600)
  writeFileAtomically(path, 'second', 0o600)
  expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).toEqual(['second', 0o600])
  mkdirSync(`${path}.part`)
  expect(() => writeFileAtomically(path, 'third')).toThrow()
  expect(readFileSync(path, 'utf8')).toBe('second')
  rmSync(`${path}.part`, { recursive: true, force: true })
  writeFileAtomically('/dev/null', 'what is no file is written to')
  expect([readdirSync(directory), statSync('/dev/null').isFile()]).toEqual([['page'], false])
  rmSync(directory, { recursive: true })
})
