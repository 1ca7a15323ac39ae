// Goal: a store can be migrated only between versions that etcd knows, with the messages of etcd's
// tool. Method: plans for constructed stores and WALs. test/suites/interop/commands/etcdutl.test.ts
// compares with that tool on real directories.
import { expect, test } from 'vitest'
import { logIndex, term } from '../../../../src/base/ids.js'
import { SERVER_VERSION } from '../../../../src/base/version.js'
import {
  forcedMigration,
  parseTarget,
  planMigration,
} from '../../../../src/cmd/etcdutl/datadir/migration-plan.js'
import { parseVersion, type Version } from '../../../../src/core/membership/cluster-version.js'
import type { Entry } from '../../../../src/wire/raftpb.js'

const version = (text: string): Version => {
  const parsed = parseVersion(`${text}.0`)
  if (parsed === undefined) throw new Error(`${text} is no version`)
  return parsed
}
const entry = (data: readonly number[]): Entry => {
  return { type: 'EntryNormal', term: term(1), index: logIndex(1), data: Uint8Array.from(data) }
}
const plan = (from: string, to: string, entries: readonly Entry[] = []): readonly unknown[] =>
  planMigration({ current: version(from), target: version(to), entries }).map(
    ({ fields }) => fields?.['new-storage-version'],
  )

test('a plan lists each intermediate minor version', () => {
  expect(plan('3.5', '3.7')).toEqual(['3.6.0', '3.7.0'])
  expect(plan('3.7', '3.5')).toEqual(['3.6.0', '3.5.0'])
})

/** Minor versions later than the newest known one. */
const [LATER, LATEST] = [1, 9].map((more) => `3.${Number(SERVER_VERSION.split('.')[1]) + more}`)

test.each([
  ['3.7', LATER, `version "${LATER}.0" is not supported`],
  ['3.7', LATEST, `version "${LATER}.0" is not supported`],
  [LATEST, '3.7', `version "${LATEST}.0" is not supported`],
  ['3.7', '4.0', 'changing major storage version is not supported'],
])('there is no plan from %s to %s', (from = '', to = '', reason) => {
  expect(() => plan(from, to)).toThrow(`cannot create migration plan: ${reason}`)
})

test('a WAL entry of a later version blocks the downgrade', () => {
  // downgrade_version_test (9900) with ver (1) = "3.7.0".
  const name = [...new TextEncoder().encode('3.7.0')]
  const later = entry([0xe2, 0xea, 0x04, name.length + 2, 10, name.length, ...name])
  expect(() => plan('3.7', '3.6', [entry([]), later])).toThrow(
    'cannot downgrade storage, WAL contains newer entries, as the target version (3.6.0) is lower ' +
      'than the version (3.7.0) detected from WAL logs',
  )
  expect(plan('3.6', '3.7', [later])).toEqual(['3.7.0'])
})

test('a forced migration logs whether it set or cleared the storage version', () => {
  const said = (target: string) =>
    forcedMigration(version(target), 'refused').map(({ message }) => message)
  expect(said('3.8')[1]).toBe('forcefully set storage version')
  expect(said('3.5')[1]).toBe('forcefully cleared storage version')
})

test.each([
  ['3', 'wrong target version format, expected "X.Y", got "3"'],
  ['3.6.0', 'wrong target version format, expected "X.Y", got "3.6.0"'],
  ['3.a', 'failed to parse target version: strconv.ParseInt: parsing "a": invalid syntax'],
  ['3.4', 'target version "3.4" not supported. Minimal "3.5"'],
])('the target %s is rejected', (text, reason) => {
  expect(() => parseTarget(text)).toThrow(reason)
})
