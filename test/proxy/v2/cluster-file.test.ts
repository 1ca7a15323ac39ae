// Goal: a v2 proxy finds its cluster again after a restart. Method: the file in a temporary
// directory, on the real disk.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { ClusterFile } from '../../../src/proxy/v2/cluster-file.js'

mkdirSync('.tmp', { recursive: true })
const directory = mkdtempSync('.tmp/cluster-file-')
const file = new ClusterFile(nodeDisk, directory)
afterAll(() => rmSync(directory, { recursive: true }))

test('the cluster file does not exist at first', () => {
  expect(file.read()).toBeUndefined()
})

test("the cluster file has the last write in etcd's format, and no temporary file remains", () => {
  file.write(['http://a:1', 'http://b:1', 'http://c:1'])
  file.write(['http://a:1'])
  expect(readFileSync(join(directory, 'cluster'), 'utf8')).toBe('{"PeerURLs":["http://a:1"]}')
  expect(file.read()).toEqual(['http://a:1'])
  expect(readdirSync(directory)).toEqual(['cluster'])
})

test('a null list is read as empty', () => {
  writeFileSync(file.path, '{"PeerURLs":null}')
  expect(file.read()).toEqual([])
})

test.each(['', '{', '{"PeerURLs":[1]}', '{"PeerURLs":"x"}'])('%j is rejected', (text) => {
  writeFileSync(file.path, text)
  expect(() => file.read()).toThrow()
})
