// Goal: the migration to data format 2 loses nothing, wherever it is interrupted, and never copies corrupt data. Method: the
// last release writes a directory once. Each test starts the working tree on a copy, and compares HashKV with the release's.
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { SimpleClient } from '../../src/client/index.js'
import { INSTALLING, LIVE, RECEIVING } from '../../src/store/backend/engine-names.js'
import { Cluster } from '../interop/support/cluster.js'
import { logsOnFailure } from '../interop/support/logs-on-failure.js'
import { MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { MemoryGroup, whyNoMemoryGroup } from '../memory/support/memory-group.js'

const RELEASE = 'released-0.9.0'
const MEGABYTES = Number(process.env.MIGRATION_MEGABYTES ?? 24)
const KILLS = Number(process.env.MIGRATION_KILLS ?? 4)
const KILL_WITHIN_MS = 15 * MEGABYTES

describeWith(['daemon', 'etcdctl', `etcd-${RELEASE}`], 'the migration to data format 2', () => {
  let cluster: Cluster
  let old: MemberProcess
  let expected: ReadonlySet<string>
  const saved = (): string => join(cluster.directory, 'saved')
  const pathOf = (...names: readonly string[]): string => join(old.dataDir, 'member', ...names)
  const format = (): string => readFileSync(pathOf('format'), 'utf8').trim()

  function start(changes: Partial<MemberProcess['options']> = {}): MemberProcess {
    const member = new MemberProcess({ ...old.options, kind: 'ours', ...changes })
    cluster.members[0] = member
    member.start(cluster.joinFlags())
    return member
  }

  async function expectSameData(): Promise<void> {
    await cluster.healthy()
    expect(await cluster.hashes()).toEqual(expected)
  }

  async function expectMigrated(): Promise<void> {
    await expectSameData()
    expect(readdirSync(pathOf()).filter((name) => name.startsWith(LIVE))).toEqual([LIVE])
    expect([format(), existsSync(pathOf(LIVE, 'segments'))]).toEqual(['2', true])
  }

  beforeAll(async () => {
    // With a Raft snapshot, replaying the WAL cannot make up for lost rows.
    cluster = await Cluster.start({
      name: 'migration',
      kinds: [RELEASE],
      flags: ['--snapshot-count=20'],
    })
    old = cluster.member(`${RELEASE}1`)
    const client = new SimpleClient({ endpoints: [old.clientUrl], timeoutMs: 60_000 })
    for (let at = 0; at < MEGABYTES * 10; at++) {
      await client.put(`key/${at % (MEGABYTES * 8)}`, String(at).padEnd(100_000, 'v'))
    }
    await client.delete('key/0')
    await client.close()
    await cluster.ctl(['compaction', '10', '--physical'])
    expected = await cluster.hashes()
    await old.stop()
    renameSync(old.dataDir, saved())
  }, 600_000)
  beforeEach(() => {
    for (const path of [old.dataDir, old.logFile]) rmSync(path, { recursive: true, force: true })
    cpSync(saved(), old.dataDir, { recursive: true })
  })
  afterEach(() => cluster.members[0]?.kill())
  afterAll(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  const crashAt = (failpoint: string): Promise<unknown> =>
    start({ environment: { GOFAIL_FAILPOINTS: `${failpoint}=panic("crash")` } }).ended()

  test('leaves the directory to the release until the copy is complete', async () => {
    await crashAt('migrateBeforeSwitch')
    expect([format(), existsSync(pathOf(RECEIVING))]).toEqual(['1', true])
    start({ kind: RELEASE })
    await expectSameData()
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

  test('works within a memory limit of 128 MiB', async ({ skip }) => {
    const why = whyNoMemoryGroup()
    skip(why !== undefined, why)
    const group = new MemoryGroup('migration', 128 * 1024 ** 2)
    const environment = { ETCD_MEMORY_LIMIT: '134217728', MALLOC_MMAP_THRESHOLD_: '131072' }
    const member = start({ within: group.within, environment })
    try {
      await expectMigrated()
    } finally {
      await member.kill()
      group.remove()
    }
  })
})
