// Goal: a file is replaced atomically. Method: a failing write over an existing file.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { writeFileAtomically } from '../../../src/platform/fs/atomic-write.js'
import { expectMode, unixTest } from '../../support/systems.js'

test('a successful write replaces the file, and a failed one leaves it unchanged', () => {
  const directory = mkdtempSync(join(tmpdir(), 'whole-file-'))
  const path = join(directory, 'page')
  writeFileAtomically(path, 'first', 0o600)
  writeFileAtomically(path, 'second', 0o600)
  expect(readFileSync(path, 'utf8')).toBe('second')
  expectMode(path, 0o600)
  mkdirSync(`${path}.part`)
  expect(() => writeFileAtomically(path, 'third')).toThrow()
  expect(readFileSync(path, 'utf8')).toBe('second')
  rmSync(`${path}.part`, { recursive: true, force: true })
  expect(readdirSync(directory)).toEqual(['page'])
  rmSync(directory, { recursive: true })
})

unixTest('a device is written to, and not replaced', () => {
  writeFileAtomically('/dev/null', 'text')
  expect(statSync('/dev/null').isFile()).toBe(false)
})
