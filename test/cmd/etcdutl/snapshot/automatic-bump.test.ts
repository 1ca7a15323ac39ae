// Goal: a recovered cluster never reuses a revision, and its members agree. Method: restore one
// backup location and one file repeatedly, and read the revision and the compaction mark.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { groupBackupFiles } from '../../../../src/backup/file-names.js'
import { clockRevision, REVISION_BUMP } from '../../../../src/base/revision-bump.js'
import { openDatabase } from '../../../../src/cmd/etcdutl/backend/open-backend.js'
import { counterOf } from '../../../../src/cmd/etcdutl/backend/stored-rows.js'
import { automaticRevision } from '../../../../src/cmd/etcdutl/snapshot/automatic-bump.js'
import { oldestRevisionOf } from '../../../../src/cmd/etcdutl/snapshot/past-revision.js'
import { etcdutl } from '../../../backup/run-etcdutl.js'
import { startMember } from '../../../client/test-member.js'
import { until } from '../../../support/until.js'

const TMP = join(import.meta.dirname, '../../../../.tmp')
mkdirSync(TMP, { recursive: true })
const directory = mkdtempSync(join(TMP, 'automatic-bump-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))
const at = (name: string): string => join(directory, name)
const stores = () => groupBackupFiles(readdirSync(at('backups'))).stores

beforeAll(async () => {
  mkdirSync(at('backups'))
  const member = await startMember({
    dataDir: at('old'),
    backupDir: at('backups'),
    backupInterval: '300ms',
  })
  await member.etcd().client().put('k', 'v')
  await until(() =>
    groupBackupFiles(readdirSync(at('backups'))).positions.some(({ revision }) => revision === 2),
  )
  const count = stores().length
  await until(() => stores().length > count)
  await member.stop()
  cpSync(join(at('backups'), stores().at(-1)?.name ?? ''), at('file.db'))
})

let count = 0
/** The revision of the new member and its compacted revision, or the error. */
async function recovered(...words: readonly string[]): Promise<number[] | string> {
  const dataDir = at(`new-${++count}`)
  const { code, error } = await etcdutl(...words, '--data-dir', dataDir)
  if (code !== 0) return error
  const store = await openDatabase(join(dataDir, 'member/snap/db'))
  const found = [counterOf(store.file.lastKey('key')), await oldestRevisionOf(store)]
  await store.close()
  return found
}

function copyOfBackups(): string {
  cpSync(at('backups'), at(`copy-${++count}`), { recursive: true })
  return at(`copy-${count}`)
}

const memberFlags = (name: string, token: string): readonly string[] => [
  ...['--name', name, '--initial-advertise-peer-urls', `http://127.0.0.1:${name}`],
  ...['--initial-cluster', '1=http://127.0.0.1:1,2=http://127.0.0.1:2'],
  ...['--initial-cluster-token', token],
]

test('an explicit amount replaces the automatic one', async () => {
  expect(await recovered('snapshot', 'restore', at('file.db'), '--bump-revision=0')).toEqual([2, 0])
  const bump = ['--bump-revision', '5', '--mark-compacted']
  expect(await recovered('snapshot', 'restore', copyOfBackups(), ...bump)).toEqual([7, 7])
  expect(await recovered('rescue', at('old'), '--bump-revision', '0')).toEqual([2, 0])
})

test.each([
  ['rescue', () => ['rescue', at('old')]],
  ['a file', () => ['snapshot', 'restore', at('file.db')]],
  ['a location', () => ['snapshot', 'restore', copyOfBackups()]],
  ['--to-revision', () => ['snapshot', 'restore', at('file.db'), '--to-revision', '2']],
])('%s gives a single member the revision of the clock', async (_, words) => {
  const before = clockRevision(Date.now())
  const [revision, compacted] = await recovered(...words())
  expect(revision).toBeGreaterThanOrEqual(before)
  expect(revision).toBeLessThanOrEqual(clockRevision(Date.now()))
  expect(compacted).toBe(revision)
})

test('a later restore of a single member is ahead of the writes since an earlier one', () => {
  const member = { clusterId: 'c', memberId: 'm', memberCount: 1, earlier: [] }
  const nowMs = Date.UTC(2030, 0, 1)
  for (const latest of [5, 10 ** 15]) {
    const first = automaticRevision({ ...member, latest, nowMs })
    expect(first).toBeGreaterThan(latest + REVISION_BUMP)
    const later = automaticRevision({ ...member, latest, nowMs: nowMs + 60_000 })
    expect(later).toBeGreaterThan(first + 60 * 50_000)
  }
  expect(automaticRevision({ ...member, latest: 5, nowMs: 0 })).toBe(REVISION_BUMP)
})

test('several members agree, and a second restore must use the bump that the error names', async () => {
  const location = copyOfBackups()
  const restore = (name: string, token: string, ...flags: readonly string[]) =>
    recovered('snapshot', 'restore', location, ...memberFlags(name, token), ...flags)
  const first = [REVISION_BUMP + 2, REVISION_BUMP + 2]
  expect([await restore('1', 'a'), await restore('2', 'a')]).toEqual([first, first])
  expect(await restore('1', 'a')).toContain('already restored')
  const [flags = ''] = /--bump-revision.*/.exec(String(await restore('1', 'b'))) ?? []
  const second = await restore('1', 'b', ...flags.split(' '))
  expect(await restore('2', 'b', ...flags.split(' '))).toEqual(second)
  expect(second[0]).toBeGreaterThan(2 * REVISION_BUMP)
  const [alone] = await recovered('snapshot', 'restore', location)
  expect(alone).toBeGreaterThan(Number(second[0]))
})
