// Goal: a migration resumes from its state file after a kill at any moment. Method: truncate a
// journal at every byte; reading it must give a state that the writer went through.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Change } from '../../../../src/cmd/etcd/migrate-v2/changes.js'
import { Journal } from '../../../../src/cmd/etcd/migrate-v2/journal.js'

const base = fileURLToPath(new URL('../../../../.tmp/', import.meta.url))
const identity = { fromCluster: 'a', toCluster: 'b', prefix: '/', strip: false }
let directory = ''
let path = ''

beforeEach(() => {
  mkdirSync(base, { recursive: true })
  directory = mkdtempSync(join(base, 'journal-'))
  path = join(directory, 'state')
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const put = (key: string, index: number): Change => ({
  kind: 'put',
  item: { key, value: 'v', index, deadlineMs: undefined },
})
const remove = (key: string): Change => ({ kind: 'delete', key, revision: 1 })
const batches: readonly (readonly Change[])[] = [
  [put('a', 1), put('b', 2)],
  [put('a', 5), remove('b'), put('c', 6)],
]

const shown = (journal: Journal): string => JSON.stringify([...journal.copied])

test('a journal truncated at any byte reads as an earlier valid state', () => {
  const journal = new Journal(path, identity)
  const states = new Set([shown(journal)])
  for (const [at, batch] of batches.entries()) {
    journal.begin(batch)
    states.add(shown(journal))
    journal.done(batch, 10 + at)
    states.add(shown(journal))
  }
  journal.close()
  expect([...journal.copied]).toEqual([
    ['a', { index: 5, revision: 11 }],
    ['c', { index: 6, revision: 11 }],
  ])
  const whole = readFileSync(path)
  const head = whole.indexOf('\n') + 1
  const seen = new Set<string>()
  for (let end = head; end <= whole.length; end += 1) {
    writeFileSync(path, whole.subarray(0, end))
    const again = new Journal(path, identity)
    again.close()
    seen.add(shown(again))
  }
  expect(seen).toEqual(states)
})

test('reopening a journal compacts it without changing its state', () => {
  const journal = new Journal(path, identity)
  for (const batch of batches) {
    journal.begin(batch)
    journal.done(batch, 7)
  }
  journal.begin([put('open', 9)])
  journal.close()
  const second = new Journal(path, identity)
  expect(shown(second)).toBe(shown(journal))
  second.close()
  expect(readFileSync(path, 'utf8')).not.toContain('begin')
  const third = new Journal(path, identity)
  third.close()
  expect(shown(third)).toBe(shown(journal))
})

test('the journal file has a bounded size', () => {
  const journal = new Journal(path, identity)
  const batch = Array.from({ length: 100 }, (_, at) => put(`key${at}`, 1))
  let longest = 0
  for (let round = 0; round < 450; round += 1) {
    journal.begin(batch)
    journal.done(batch, round)
    longest = Math.max(longest, readFileSync(path).length)
  }
  journal.close()
  // Without rewriting, the journal would be four times as long.
  expect(longest).toBeLessThan(150_000)
})

test('the state file of another migration is rejected', () => {
  new Journal(path, identity).close()
  expect(() => new Journal(path, { ...identity, toCluster: 'c' })).toThrow('of another migration')
  writeFileSync(path, 'something else\n')
  expect(() => new Journal(path, identity)).toThrow('of another migration')
})

test('no file is written without a path', () => {
  const journal = new Journal(undefined, identity)
  journal.begin([put('a', 1)])
  journal.done([put('a', 1)], 3)
  journal.close()
  expect([...journal.copied]).toEqual([['a', { index: 1, revision: 3 }]])
  expect(existsSync(path)).toBe(false)
})
