// Goal: a copy of a running member's directory either starts or explains how to recover its data.
// Method: in-process members; one part of the directory is reverted to an earlier state, as when cp
// reaches that part first.
import { cpSync, readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { run } from '../../cmd/etcdutl/offline.js'
import {
  addLearner,
  countUp,
  DirectoryUnderTest,
  getV2,
  memberCount,
  putV2,
  type RunningMember,
  valuesOf,
} from '../directory-under-test.js'

type Work = (member: RunningMember) => Promise<unknown>
const nothing: Work = async () => undefined

/** `part` has `before` only; the other parts also have `after`, and the values 1 to 12 of key b. */
async function copyWithOlder(part: string, before: Work, after = nothing) {
  const data = new DirectoryUnderTest()
  await data.run((member) => before(member).then(() => countUp(member, 'a', 1)))
  const older = join(data.root, 'older')
  cpSync(data.path(part), older, { recursive: true })
  const fill: Work = (member) => after(member).then(() => countUp(member, 'b', 12))
  await data.run(fill, { snapshotCount: 5 })
  rmSync(data.path(part), { recursive: true })
  cpSync(older, data.path(part), { recursive: true })
  return data
}

async function rescue(data: DirectoryUnderTest, exitCode = 7): Promise<void> {
  const rescued = join(data.root, 'rescued')
  expect((await run('rescue', data.dataDir, '--data-dir', rescued)).code).toBe(exitCode)
  data.dataDir = rescued
}

/** Overwrites a key until its history fills several segments, and waits until they are merged. */
async function overwriteAndMerge({ client, http }: RunningMember): Promise<void> {
  const status = async () => JSON.parse(await http('POST', '/v3/maintenance/status', {}))
  for (let count = 0; count < 8; count++) await client.put('large', 'v'.repeat(3000))
  await client.put('large', 'small')
  const { header, dbSize } = await status()
  await http('POST', '/v3/kv/compaction', { revision: header.revision, physical: true })
  await vi.waitFor(async () => expect(dbSize - (await status()).dbSize).toBeGreaterThan(15_000), {
    timeout: 30_000,
  })
}

test.each([
  ['before', /\.seg$/],
  ['after', /leveldb\/[^/]+$/],
])('a copy starts if its segments were copied %s its LevelDB files', async (order, first) => {
  vi.stubEnv('ETCD_TEST_SEGMENT_BYTES', '4000')
  onTestFinished(() => void vi.unstubAllEnvs())
  const data = new DirectoryUnderTest()
  const copy = join(data.root, 'copy')
  const copyFiles = (names: readonly string[]): void => {
    for (const name of names) cpSync(data.path(name), join(copy, 'member', name))
  }
  const listFiles = (): string[] =>
    readdirSync(data.path(), { recursive: true, encoding: 'utf8' }).filter((name) =>
      statSync(data.path(name), { throwIfNoEntry: false })?.isFile(),
    )
  await data.run((member) => countUp(member, 'a', 3))
  await data.run(async (member) => {
    const listed = listFiles()
    copyFiles(listed.filter((name) => first.test(name)))
    await overwriteAndMerge(member)
    await countUp(member, 'b', 2)
    copyFiles(listed.filter((name) => !first.test(name)))
  })
  data.dataDir = copy
  expect(await data.run(valuesOf('a', 'b', 'large'))).toEqual(['3', '2', 'small'])
  expect(data.warnings.join().includes('rolling the backend back')).toBe(order === 'before')
})

test('a single member resumes from a backend that is ahead of its WAL', async () => {
  const data = await copyWithOlder('wal', putV2)
  const exported = await run('export', data.dataDir, '--to', join(data.root, 'exported'))
  expect(exported.err).toContain('but the WAL ends at entry')
  await data.run((member) => countUp(member, 'c', 2))
  expect(data.warnings.join()).toContain('the WAL ends before the backend')
  expect(await data.run(valuesOf('a', 'b', 'c'))).toEqual(['1', '12', '2'])
  expect(await data.run(getV2)).toBe('kept')
})

test.each([
  ['the WAL', addLearner, nothing],
  ['only the backend', nothing, addLearner],
])('if %s lists another member, the error suggests a working rescue command', async (_, before, after) => {
  const data = await copyWithOlder('wal', before, after)
  await expect(data.run(nothing)).rejects.toThrow(`etcdutl rescue ${data.dataDir} --data-dir`)
  await rescue(data)
  expect(await data.run(valuesOf('a', 'b'))).toEqual(['1', '12'])
})

test.each(['start', 'rescue'])('a %s rolls an older backend forward', async (way) => {
  const data = await copyWithOlder('leveldb', nothing, (one) =>
    putV2(one).then(() => addLearner(one)),
  )
  if (way === 'rescue') await rescue(data, 0)
  const all = (one: RunningMember) =>
    Promise.all([valuesOf('b')(one), getV2(one), memberCount(one)])
  expect(await data.run(all)).toEqual([['12'], 'kept', way === 'start' ? 2 : 1])
})

test('a backend older than the start of the WAL is rejected, and can be rescued', async () => {
  const data = await copyWithOlder('leveldb', nothing)
  const older = join(data.root, 'older')
  await data.run(nothing)
  // The WAL of an export begins at the newest snapshot.
  const exported = join(data.root, 'exported')
  await run('export', data.dataDir, '--to', exported)
  data.dataDir = exported
  cpSync(older, data.path('leveldb'), { recursive: true })
  await expect(data.run(nothing)).rejects.toThrow(`rebuilt from ${data.path('snap', 'db')}`)
  rmSync(data.path('snap', 'db'))
  await expect(data.run(nothing)).rejects.toThrow(/does not match with snapshot.*etcdutl rescue/)
  await rescue(data)
  expect(await data.run(valuesOf('a', 'b'))).toEqual(['1', undefined])
})
