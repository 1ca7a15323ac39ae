// Goal: the migration to data format 2 loses nothing, wherever it is interrupted, and never copies corrupt data. Method:
// each test starts the working tree on a recorded directory of format 1, and compares HashKV with the recorded one.
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { INSTALLING, LIVE, RECEIVING } from '../../../src/store/backend/engine-names.js'
import { Cluster } from '../interop/support/cluster.js'
import { unpackDirectory } from '../interop/support/directory-archive.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from '../memory/support/memory-group.js'
import { etcdutl } from './support/versions.js'

/**
 * Written by 0.9.0: 24 MB of values, a deletion, a compaction, and enough rows for a persisted key index. It has a Raft
 * snapshot, so replaying the WAL cannot make up for lost rows.
 */
const RECORDED = join(import.meta.dirname, '../../golden/stored-data/format-1/large.gz')
/** HashKV, as that release reported it. */
const HASH = '1579200194'
const KILLS = Number(process.env.MIGRATION_KILLS ?? 4)
const KILL_WITHIN_MS = 360

describeWith(['daemon', 'etcdctl'], 'the migration to data format 2', () => {
  let cluster: Cluster
  let old: MemberProcess
  const pathOf = (...names: readonly string[]): string => join(old.dataDir, 'member', ...names)
  const format = (): string => readFileSync(pathOf('format'), 'utf8').trim()

  function start(changes: Partial<MemberProcess['options']> = {}): MemberProcess {
    const member = new MemberProcess({ ...old.options, ...changes })
    cluster.members[0] = member
    member.start(cluster.joinFlags())
    return member
  }

  async function expectMigrated(): Promise<void> {
    await cluster.healthy()
    expect(await cluster.hashes()).toEqual(new Set([HASH]))
    expect(readdirSync(pathOf()).filter((name) => name.startsWith(LIVE))).toEqual([LIVE])
    expect([format(), existsSync(pathOf(LIVE, 'segments'))]).toEqual(['2', true])
  }

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'migration', kinds: ['ours'] })
    old = cluster.member('ours1')
    await old.stop()
  })
  beforeEach(() => {
    for (const path of [old.dataDir, old.logFile]) rmSync(path, { recursive: true, force: true })
    unpackDirectory(RECORDED, old.dataDir)
  })
  afterEach(() => cluster.members[0]?.kill())
  afterAll(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  const crashAt = (failpoint: string): Promise<unknown> =>
    start({ environment: { GOFAIL_FAILPOINTS: `${failpoint}=panic("crash")` } }).ended()

  test('keeps format 1 until the copy is complete, and then starts over', async () => {
    await crashAt('migrateBeforeSwitch')
    expect([format(), existsSync(pathOf(RECEIVING))]).toEqual(['1', true])
    expect(await etcdutl('ours', 'hashkv', old.dataDir)).toContain(HASH)
    start()
    await expectMigrated()
  })

  test('is completed after a crash between the copy and its installation', async () => {
    await crashAt('migrateBeforeInstall')
    expect([format(), existsSync(pathOf(INSTALLING))]).toEqual(['2', true])
    start()
    await expectMigrated()
  })

  test('survives kill -9 at any moment', async () => {
    for (let kills = 0; kills < KILLS; kills++) {
      rmSync(old.logFile, { force: true })
      const member = start()
      const hasBegun = /migrating the backend|ready to serve client requests/
      await until('the migration has begun', () => hasBegun.test(member.log()), 60_000)
      await pause((KILL_WITHIN_MS * kills) / KILLS)
      await member.kill()
    }
    start()
    await expectMigrated()
  })

  test('first completes a snapshot that the release was installing', async () => {
    renameSync(pathOf(LIVE), pathOf(INSTALLING))
    start()
    await expectMigrated()
  })

  test('fails on a corrupt table, and changes nothing', async () => {
    const name = readdirSync(pathOf(LIVE)).findLast((one) => one.endsWith('.ldb')) ?? ''
    const table = readFileSync(pathOf(LIVE, name))
    table.writeUInt8(table.readUInt8(100) ^ 1, 100)
    writeFileSync(pathOf(LIVE, name), table)
    const member = start({ environment: { ETCD_AUTO_REPAIR: 'false' } })
    expect((await member.ended()).code).toBe(1)
    expect(member.log()).toContain(`${name} at offset 0: block checksum mismatch`)
    expect([format(), existsSync(pathOf(LIVE, 'segments'))]).toEqual(['1', false])
  })

  test('works within a memory limit of 256 MiB', async ({ skip }) => {
    const why = whyNoMemoryGroup()
    skip(why !== undefined, why)
    const group = new MemoryGroup('migration', 256 * 1024 ** 2)
    const environment = { ETCD_MEMORY_LIMIT: '268435456', MALLOC_MMAP_THRESHOLD_: '131072' }
    const member = start({ within: group.within, environment })
    try {
      await expectMigrated()
    } finally {
      await member.kill()
      group.remove()
    }
  })
})
