// Goal: a member starts without its snapshot files, and never loses v2 data silently. Method:
// in-process members on an export, whose WAL begins at a snapshot like a purged one; files are
// removed or emptied while the member is stopped.
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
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

async function exported(version: string, prepare: (member: RunningMember) => Promise<unknown>) {
  const data = new DirectoryUnderTest()
  const fill = (member: RunningMember) => prepare(member).then(() => countUp(member, 'a', 12))
  await data.run(fill, { snapshotCount: 5 })
  const to = join(data.root, 'exported')
  expect((await run('export', data.dataDir, '--to', to, '--etcd-version', version)).code).toBe(0)
  data.dataDir = to
  return data
}

test('a member that has run keeps v3 and v2 keys, and the tools read its directory', async () => {
  const data = await exported('3.5', putV2)
  await data.run(async () => undefined)
  for (const file of data.snapshotFiles()) writeFileSync(file, '')
  expect((await run('export', data.dataDir, '--to', join(data.root, 'again'))).code).toBe(0)
  expect(await data.run(getV2)).toBe('kept')
  await data.run((member) => countUp(member, 'b', 12), { snapshotCount: 5 })
  rmSync(data.path('snap'), { recursive: true })
  expect(await data.run(valuesOf('a', 'b'))).toEqual(['12', '12'])
  expect(await data.run(getV2)).toBe('kept')
})

test('a directory of etcd 3.7 is imported with its members', async () => {
  const data = await exported('3.7', addLearner)
  for (const file of data.snapshotFiles()) rmSync(file)
  expect(await data.run(valuesOf('a'))).toEqual(['12'])
  expect(await data.run(memberCount)).toBe(2)
})

test('if v2 data may be lost, startup requires --enable-v2=false once, and warns', async () => {
  const data = await exported('3.5', putV2)
  for (const file of data.snapshotFiles()) writeFileSync(file, 'corrupt')
  for (const _attempt of [1, 2])
    await expect(data.run(getV2)).rejects.toThrow(
      'start once with --enable-v2=false (with --config-file: enable-v2: false)',
    )
  const again = await run('check', 'v2store', '--data-dir', data.dataDir)
  expect(again.err).toContain('is missing or corrupt: start the member once')
  expect(await data.run(valuesOf('a'), { enableV2: false })).toEqual(['12'])
  expect(data.warnings.join()).toContain('v2 keys and v2 users of this member are lost')
  expect(await data.run(valuesOf('a'))).toEqual(['12'])
})

test('the backend of another cluster is rejected, also after a membership change', async () => {
  const data = await exported('3.5', putV2)
  await data.run((member) => addLearner(member).then(() => countUp(member, 'a', 30)))
  const other = new DirectoryUnderTest()
  await other.run((member) => countUp(member, 'b', 30), { initialClusterToken: 'other' })
  for (const name of ['leveldb', 'snap', 'snapshot.spare'])
    rmSync(data.path(name), { recursive: true, force: true })
  cpSync(other.path('leveldb'), data.path('leveldb'), { recursive: true })
  await expect(data.run(valuesOf('a'), { enableV2: false })).rejects.toThrow(
    'the backend does not prove the membership',
  )
})

test('rescue works without snapshot files', async () => {
  const data = await exported('3.5', addLearner)
  for (const file of data.snapshotFiles()) rmSync(file)
  const rescued = join(data.root, 'rescued')
  expect((await run('rescue', data.dataDir, '--data-dir', rescued)).code).toBe(7)
  data.dataDir = rescued
  expect(await data.run(valuesOf('a'))).toEqual(['12'])
})

test('without backend and snapshots a complete WAL is replayed, regardless of the spare snapshot', async () => {
  const data = new DirectoryUnderTest()
  await data.run((member) => countUp(member, 'a', 12), { snapshotCount: 5 })
  for (const name of ['leveldb', 'snap']) rmSync(data.path(name), { recursive: true })
  expect(await data.run(valuesOf('a'))).toEqual(['12'])
})
