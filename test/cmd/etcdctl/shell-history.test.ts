// Goal: `etcdctl shell` keeps its history, readable only by its owner and without passwords.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  History,
  historyFile,
  isKept,
} from '../../../src/cmd/etcdctl/commands/shell/history-file.js'
import { expectMode } from '../../support/systems.js'

test.each([
  ['get /registry/secrets --prefix', true],
  ['--endpoints 127.0.0.1:2379 put a b:c', true],
  ['user get ann', true],
  ['user add ann:pw', false],
  ['us add ann:pw', false],
  ['--user root:pw get a', false],
  ['--user=root:pw get a', false],
  ['--user root --password pw get a', false],
  ['--pasword pw get a', false],
  ['user add ann --new-user-password pw', false],
  ['make-mirror h:1 --dest-user a:b', false],
  ['--auth-jwt-token x get a', false],
  [' get a', false],
  ['', false],
])('%j is kept in the history: %j', (line, kept) => {
  expect(isKept(line)).toBe(kept)
})

test('lines are kept for the next shell, readable by their owner', () => {
  const home = mkdtempSync(join(tmpdir(), 'etcdctl-'))
  const file = historyFile({ HOME: home }) ?? ''
  const first = new History(file)
  for (const line of ['get a', 'get a', 'user add ann:pw', 'get b']) first.add(line)
  expect(new History(file).lines).toEqual(['get b', 'get a'])
  expect(readFileSync(file, 'utf8')).toBe('get a\nget b\n')
  expectMode(file, 0o600)
  rmSync(home, { recursive: true })
})

test('the history still works in memory if its file cannot be written', () => {
  const history = new History('/dev/null/history')
  history.add('get a')
  expect(history.lines).toEqual(['get a'])
})
