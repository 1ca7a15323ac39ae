// Goal: member/snap/db never holds stale data, and nothing is lost by moving it. Method: a restored directory, members in
// this process, and files that are moved while none runs.
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run, savedDatabase } from '../../cmd/etcdutl/offline.js'
import { countUp, DirectoryUnderTest, valuesOf } from '../directory-under-test.js'

async function restored(): Promise<DirectoryUnderTest> {
  const data = new DirectoryUnderTest()
  await run('snapshot', 'restore', await savedDatabase(data.root), '--data-dir', data.dataDir)
  return data
}

test('the file is gone before the first write is accepted', async () => {
  const data = await restored()
  expect(await data.run(async () => existsSync(data.path('snap', 'db')))).toBe(false)
})

test('a file that an earlier release left is moved too, and overwrites nothing', async () => {
  const data = await restored()
  const original = readFileSync(data.path('snap', 'db'))
  await data.run(({ client }) => client.put('b', 'later'))
  rmSync(data.path('imported.db'), { force: true })
  for (const content of [original, 'another']) {
    writeFileSync(data.path('snap', 'db'), content)
    expect(await data.run(valuesOf('a', 'b'))).toEqual(['v', 'later'])
    expect(existsSync(data.path('snap', 'db'))).toBe(false)
  }
  expect(readFileSync(data.path('imported.db'))).toEqual(original)
  expect(readFileSync(data.path('imported.db.1'), 'utf8')).toBe('another')
})

test('the moved file and the WAL replace a lost backend, for a start and for a rescue', async () => {
  const data = await restored()
  await data.run((member) => countUp(member, 'b', 12), { snapshotCount: 5 })
  rmSync(data.path('leveldb'), { recursive: true })
  const rescued = join(data.root, 'rescued')
  expect((await run('rescue', data.dataDir, '--data-dir', rescued)).code).toBe(0)
  expect(await data.run(valuesOf('a', 'b'), { autoRepair: true })).toEqual(['v', '12'])
  data.dataDir = rescued
  expect(await data.run(valuesOf('a', 'b'))).toEqual(['v', '12'])
})

test('a database that etcd received and did not install is imported', async () => {
  const data = await restored()
  renameSync(data.path('snap', 'db'), data.path('snap', '0000000000000001.snap.db'))
  expect(await data.run(valuesOf('a'))).toEqual(['v'])
})
