// Goal: data in a later format is rejected by name, and never modified. Method: the real disk, with
// several kinds of format file.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import {
  ensureStoreFormat,
  formatProblem,
  recordStoreFormat,
  STORE_FORMAT,
} from '../../../src/server/datadir/format-version.js'

const base = join(import.meta.dirname, '../../../.tmp')
let directory = ''
beforeEach(() => {
  mkdirSync(base, { recursive: true })
  directory = mkdtempSync(join(base, 'store-format-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

test('a directory without a format file has format 1 until the current one is recorded', () => {
  expect(formatProblem(nodeDisk, directory)).toBeUndefined()
  ensureStoreFormat(nodeDisk, directory)
  expect(readFileSync(join(directory, 'format'), 'utf8')).toBe('1\n')
  recordStoreFormat(nodeDisk, directory)
  ensureStoreFormat(nodeDisk, directory)
  expect(readFileSync(join(directory, 'format'), 'utf8')).toBe(`${STORE_FORMAT}\n`)
})

test.each([
  [
    `${STORE_FORMAT + 1}\n`,
    /format says that the data has format ".*", and this version knows formats up to \d/,
  ],
  ['three', /format is corrupt: it holds "three" instead of a format number, which is \d here/],
  ['', /format is corrupt: it holds "" instead/],
  ['0', /format is corrupt: it holds "0" instead/],
  ['1.5', /format is corrupt: it holds "1.5" instead/],
  ['x'.repeat(1000), /format is corrupt: it holds "x{20}…" instead/],
])('%j is reported with the file and its content', (text, why) => {
  const path = join(directory, 'format')
  writeFileSync(path, text)
  expect(formatProblem(nodeDisk, directory)).toEqual({
    path,
    problem: expect.stringMatching(why),
    isNewer: Number(text) > STORE_FORMAT,
  })
})
