// Goal: data of a later format is refused by name, and never touched. Method: the real disk, with notes of several kinds.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import {
  checkStoreFormat,
  ensureStoreFormat,
  recordStoreFormat,
  STORE_FORMAT,
} from '../../../src/server/datadir/format-version.js'

const base = join(import.meta.dirname, '../../../.tmp')
let folder = ''
beforeEach(() => {
  mkdirSync(base, { recursive: true })
  folder = mkdtempSync(join(base, 'store-format-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

test('a directory without a format file has format 1 until the current one is recorded', () => {
  expect(checkStoreFormat(nodeDisk, folder)).toBe(1)
  ensureStoreFormat(nodeDisk, folder)
  expect(readFileSync(join(folder, 'format'), 'utf8')).toBe('1\n')
  recordStoreFormat(nodeDisk, folder)
  ensureStoreFormat(nodeDisk, folder)
  expect(checkStoreFormat(nodeDisk, folder)).toBe(STORE_FORMAT)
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
])('%j is refused, with the file, what it holds, and a cure that works', (text, why) => {
  const path = join(folder, 'format')
  writeFileSync(path, text)
  const check = (): void => ensureStoreFormat(nodeDisk, folder)
  expect(check).toThrow(why)
  expect(check).toThrow(path)
  expect(check).toThrow('remove the file')
  expect(readFileSync(path, 'utf8')).toBe(text)
  rmSync(path)
  check()
})
