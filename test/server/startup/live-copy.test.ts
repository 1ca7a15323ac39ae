// Goal: a copy of a running member can be made, and starts or names a way to its data. Method: members in this process;
// one part of the directory is put back to an earlier moment, as when cp reaches that part first.
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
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

async function rescue(data: DirectoryUnderTest): Promise<void> {
  const rescued = join(data.root, 'rescued')
  expect((await run('rescue', data.dataDir, '--data-dir', rescued)).code).toBe(0)
  data.dataDir = rescued
}

test('no listed name disappears while LevelDB flushes its memtable', async () => {
  const data = new DirectoryUnderTest()
  await data.run(async ({ client }) => {
    const listed = readdirSync(data.path(), { recursive: true, encoding: 'utf8' })
    for (let count = 0; count < 10; count++) await client.put('a', 'v'.repeat(1_000_000))
    await vi.waitFor(
      async () => {
        // LevelDB flushes a full memtable at the next write.
        await client.put('b', 'v')
        const names = readdirSync(data.path('leveldb'), { withFileTypes: true })
        expect(names.filter((one) => one.isFile() && one.name.endsWith('.log'))).toHaveLength(1)
        expect(names.some(({ name }) => name.endsWith('.ldb'))).toBe(true)
        expect(listed.filter((name) => !existsSync(data.path(name)))).toEqual([])
      },
      { timeout: 30_000 },
    )
  })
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
])('where %s knows another member, the error names a rescue that works', async (_, before, after) => {
  const data = await copyWithOlder('wal', before, after)
  await expect(data.run(nothing)).rejects.toThrow(`etcdutl rescue ${data.dataDir} --data-dir`)
  await rescue(data)
  expect(await data.run(valuesOf('a', 'b'))).toEqual(['1', '12'])
})

test.each(['start', 'rescue'])('a %s rolls an older backend forward', async (way) => {
  const data = await copyWithOlder('leveldb', nothing, (one) =>
    putV2(one).then(() => addLearner(one)),
  )
  if (way === 'rescue') await rescue(data)
  const all = (one: RunningMember) =>
    Promise.all([valuesOf('b')(one), getV2(one), memberCount(one)])
  expect(await data.run(all)).toEqual([['12'], 'kept', way === 'start' ? 2 : 1])
})

test('an older backend that the WAL does not reach is refused, and can be rescued', async () => {
  const data = await copyWithOlder('leveldb', nothing)
  const older = join(data.root, 'older')
  await data.run(nothing)
  // The WAL of an export begins at the newest snapshot.
  const exported = join(data.root, 'exported')
  await run('export', data.dataDir, '--to', exported)
  data.dataDir = exported
  cpSync(older, data.path('leveldb'), { recursive: true })
  await expect(data.run(nothing)).rejects.toThrow(/does not match with snapshot.*etcdutl rescue/)
  expect(existsSync(data.path('snap', 'db'))).toBe(true)
  await rescue(data)
  expect(await data.run(valuesOf('a', 'b'))).toEqual(['1', undefined])
})
