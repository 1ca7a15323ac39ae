// Goal: a file is there whole or not at all. Method: a write that cannot end, over a file that is there.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { writeFileAtomically } from '../../../src/platform/fs/atomic-write.js'

test('a file is replaced at the end, and stays when that fails', () => {
  const folder = mkdtempSync(join(tmpdir(), 'whole-file-'))
  const path = join(folder, 'page')
  writeFileAtomically(path, 'first', 0o600)
  writeFileAtomically(path, 'second', 0o600)
  expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).toEqual(['second', 0o600])
  mkdirSync(`${path}.part`)
  expect(() => writeFileAtomically(path, 'third')).toThrow()
  expect(readFileSync(path, 'utf8')).toBe('second')
  rmSync(`${path}.part`, { recursive: true, force: true })
  writeFileAtomically('/dev/null', 'what is no file is written to')
  expect([readdirSync(folder), statSync('/dev/null').isFile()]).toEqual([['page'], false])
  rmSync(folder, { recursive: true })
})
