// Goal: a data directory keeps its role, and has only one. Method: directories with each kind of
// content.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import type { Log } from '../../../src/ports/log.js'
import {
  identifyDataDirectory,
  UnlistableDirectoryError,
} from '../../../src/server/datadir/data-directory.js'
import { systemError } from '../../support/system-errors.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync('.tmp/data-directory-')
afterAll(() => rmSync(directory, { recursive: true }))

const said: string[] = []
const say = (message: string): void => {
  said.push(message)
}
const log: Log = { isDebugEnabled: false, debug: say, info: say, warn: say, error: say }

function kindOf(name: string, ...content: readonly string[]): string {
  const path = join(directory, name)
  for (const entry of content) mkdirSync(join(path, entry), { recursive: true })
  said.length = 0
  return identifyDataDirectory(nodeDisk, path, log)
}

test('a missing directory counts as empty', () => {
  expect(kindOf('nothing')).toBe('empty')
  expect(said).toEqual([])
})

test('unknown entries are logged and ignored', () => {
  expect(kindOf('other', 'fixtures')).toBe('empty')
  expect(said).toEqual(['found invalid file under data directory'])
})

test('member and proxy directories are recognized', () => {
  expect(kindOf('member', 'member')).toBe('member')
  expect(said).toEqual(['server has been already initialized'])
  expect(kindOf('proxy', 'proxy', 'fixtures')).toBe('proxy')
})

test('a directory with both member and proxy data is rejected', () => {
  const text = 'invalid datadir; both member and proxy directories exist'
  expect(() => kindOf('both', 'member', 'proxy')).toThrow(text)
})

test('the output of an interrupted etcdutl command is rejected', () => {
  expect(() => kindOf('cut-off', 'unfinished/member/snap')).toThrow('is incomplete: a restore')
  expect(() => kindOf('of-earlier-version', 'member/snap')).toThrow(
    'of an earlier version left behind when it was interrupted: run that command again, or move',
  )
})

test('the layouts of etcd 0.4 and 2.0 are rejected, not treated as empty', () => {
  expect(() => kindOf('layout-2.0', 'wal', 'snap')).toThrow(
    'has the layout of etcd 2.0 (snap, wal), which cannot be imported: start etcd 2.3 on it once, ' +
      'or move snap and wal into a new subdirectory named member',
  )
  expect(() => kindOf('layout-0.4', 'log', 'conf', 'snapshot')).toThrow('the layout of etcd 0.4')
  expect(kindOf('wal-dir-inside', 'wal')).toBe('empty')
  expect(kindOf('moved', 'wal', 'snap', 'member')).toBe('member')
})

test("an unreadable directory is rejected with etcd's message", () => {
  const cause = systemError('EACCES', 'scandir', directory)
  const list = (path: string): never => {
    throw new Error(`readdir ${path}: EACCES: permission denied`, { cause })
  }
  expect(() => identifyDataDirectory({ ...nodeDisk, list }, directory, log)).toThrow(
    new UnlistableDirectoryError(`open ${directory}: permission denied`),
  )
})
