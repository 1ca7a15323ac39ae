// Goal: threads begin with a store before the daemon is loaded only where that pays, and a directory that is wrong is left
// to the start. Method: a folder with one large file that has the name of a table.
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { verifyBackendEarly } from '../../../src/cmd/etcd/early-verification.js'

const MEBIBYTE = 1024 ** 2
const base = join(import.meta.dirname, '../../../.tmp')
let dataDir = ''
let store = ''
const begin = (memoryLimitBytes = 4096 * MEBIBYTE) =>
  verifyBackendEarly({ dataDir, memoryLimitBytes })

beforeEach(() => {
  mkdirSync(base, { recursive: true })
  dataDir = mkdtempSync(join(base, 'early-checks-'))
  store = join(dataDir, 'member', 'leveldb')
  mkdirSync(join(dataDir, 'member'))
})
afterEach(() => rmSync(dataDir, { recursive: true }))

test('a large store gets threads, unless memory is small', async () => {
  mkdirSync(store)
  writeFileSync(join(store, '000005.ldb'), '')
  expect(begin()).toBeUndefined()
  truncateSync(join(store, '000005.ldb'), 17 * MEBIBYTE)
  expect(begin(256 * MEBIBYTE)).toBeUndefined()
  expect(await begin()?.join()).toEqual([])
})

test('a store that is missing or cannot be listed gets none', () => {
  expect(begin()).toBeUndefined()
  writeFileSync(store, 'no directory')
  expect(begin()).toBeUndefined()
})
