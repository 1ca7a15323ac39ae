// Goal: a restore gives exactly the requested state, or fails. Method: a member backs up
// continuously while its directory is rolled back, its clock is stepped, and restores are killed;
// results are compared row by row with the member's data. RESTORE_DRILLS sets the rounds (default
// 2), and TEST_SEED repeats the choices.
import { spawn } from 'node:child_process'
import { cpSync, existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { groupBackupFiles } from '../../../src/backup/file-names.js'
import { openDatabase, openLevelDbBackend } from '../../../src/cmd/etcdutl/backend/open-backend.js'
import { counterOf, type StoredRows } from '../../../src/cmd/etcdutl/backend/stored-rows.js'
import { runUtl } from '../../../src/cmd/etcdutl/etcdutl-main.js'
import { nodeDisk } from '../../../src/platform/fs/disk.js'
import { incompleteRestoreProblem } from '../../../src/server/datadir/incomplete-restore.js'
import { MemoryLog } from '../../api/v2/memory-log.js'
import { testSeed } from '../../support/test-seed.mjs'
import { Cluster } from '../interop/support/cluster.js'
import { endingOf, type MemberProcess, ROOT } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { createRandom } from './random.js'

const ROUNDS = Number(process.env.RESTORE_DRILLS ?? 2)
const SEED = testSeed()
const SAVED = '../saved'
/** The clock step in ms. It is shorter than a drill, so that some timestamps are unambiguous. */
const STEP_MS = 4000

async function rowsOf(store: StoredRows, revisionMax: number): Promise<readonly string[]> {
  const rows: string[] = []
  for await (const { key, value } of store.rows('key')) {
    if (counterOf(key) > revisionMax) break
    rows.push(`${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('hex')}`)
  }
  await store.close()
  return rows
}

async function put(member: MemberProcess, value: string): Promise<number> {
  const body = JSON.stringify({ key: 'aw==', value: Buffer.from(value).toString('base64') })
  const answer = await fetch(`${member.clientUrl}/v3/kv/put`, { method: 'POST', body })
  const { header } = (await answer.json()) as { readonly header: { readonly revision: string } }
  return Number(header.revision)
}

async function utl(...words: readonly string[]): Promise<{ code: number; said: string }> {
  let said = ''
  const err = (text: string): void => {
    said += text
  }
  return { code: await runUtl(words, { out: () => undefined, err }), said }
}

describeWith(['daemon'], `restores (TEST_SEED=${SEED})`, () => {
  const below = createRandom(SEED)
  let cluster: Cluster | undefined
  afterEach(async () => {
    await cluster?.destroy()
    cluster = undefined
  })

  /** Starts a member with automatic backups, and waits for the first one. */
  async function start(...flags: readonly string[]) {
    const times = ['--backup-interval=3s', '--backup-log-interval=200ms', '--snapshot-count=50']
    const of = await Cluster.start({
      name: 'drill',
      kinds: ['ours'],
      flags: [`--backup-dir=${SAVED}`, ...times, ...flags],
      adapt: async (planned) => {
        const environment = {
          CLOCK_FILE: join(planned.directory, 'clock'),
          NODE_OPTIONS: `--require ${join(ROOT, 'test/suites/crash/shifted-clock.cjs')}`,
        }
        writeFileSync(environment.CLOCK_FILE, '0')
        return { ...planned, environment }
      },
    })
    cluster = of
    const [member] = of.members
    if (member === undefined) throw new Error('no member')
    const backups = join(member.options.directory, SAVED)
    await until('there is a backup', async () => {
      return existsSync(backups) && groupBackupFiles(readdirSync(backups)).stores.length > 0
    })
    return { of, member, backups }
  }

  test('follow the current timeline after the data directory was rolled back', async () => {
    const { of, member, backups } = await start()
    const { dataDir } = member
    const writeSome = async (what: string): Promise<number> => {
      let revision = 0
      for (let left = 5 + below(40); left > 0; left -= 1) revision = await put(member, what)
      // Only some of the writes are archived.
      await pause(below(500))
      return revision
    }
    let newest = 0
    for (let round = 0; round < ROUNDS; round += 1) {
      await writeSome(`kept ${round}`)
      await member.kill()
      // A rename keeps the inodes, as a disk snapshot does. A copy does not.
      const before = `${dataDir}.before`
      renameSync(dataDir, before)
      cpSync(before, dataDir, { recursive: true })
      const isCopyKept = below(2) === 0
      member.start()
      await of.healthy()
      await writeSome(`abandoned ${round}`)
      await member.kill()
      rmSync(dataDir, { recursive: true })
      if (isCopyKept) cpSync(before, dataDir, { recursive: true })
      else renameSync(before, dataDir)
      rmSync(before, { recursive: true, force: true })
      member.start()
      await of.healthy()
      newest = await writeSome(`real ${round}`)
    }
    await member.stop()
    for (const [at, revision] of [newest, newest - 3, 2 + below(newest - 2)].entries()) {
      const to = join(of.directory, `restored-${at}`)
      const words = ['snapshot', 'restore', backups, '--data-dir', to, '--bump-revision=0']
      const { code, said } = await utl(...words, '--to-revision', `${revision}`)
      expect(code, said).toBe(0)
      const own = await openLevelDbBackend(dataDir, new MemoryLog())
      const expected = await rowsOf(own, revision)
      expect(await rowsOf(await openDatabase(join(to, 'member/snap/db')), Infinity)).toEqual(
        expected,
      )
    }
  })

  test('never give a state later than the target time, despite clock steps', async () => {
    const { of, member, backups } = await start('--backup-retention=3')
    const clock = join(member.options.directory, 'clock')
    const moments: { readonly time: string; readonly revision: number }[] = []
    for (let round = 0; round < ROUNDS * 3; round += 1) {
      writeFileSync(clock, `${round % 2 === 0 ? 0 : [-STEP_MS, STEP_MS][below(2)]}`)
      await pause(300)
      let revision = 0
      for (let left = 3 + below(9); left > 0; left -= 1) revision = await put(member, `${round}`)
      await pause(50)
      moments.push({ time: new Date().toISOString(), revision })
      await pause(50 + below(2000))
    }
    writeFileSync(clock, '0')
    await pause(STEP_MS + 1500)
    const last = await put(member, 'the clock is right')
    await pause(50)
    moments.push({ time: new Date().toISOString(), revision: last })
    await pause(50)
    await put(member, 'a mistake')
    await member.stop()
    let certain = 0
    for (const [at, { time, revision }] of moments.entries()) {
      const to = join(of.directory, `at-${at}`)
      const { code, said } = await utl(
        ...[
          'snapshot',
          'restore',
          backups,
          '--data-dir',
          to,
          '--to-time',
          time,
          '--bump-revision=0',
        ],
      )
      if (code !== 0) {
        expect(said).toMatch(/use --to-revision instead|the oldest backup in/)
        continue
      }
      certain = revision
      const own = await openLevelDbBackend(member.dataDir, new MemoryLog())
      const expected = await rowsOf(own, revision)
      expect(await rowsOf(await openDatabase(join(to, 'member/snap/db')), Infinity)).toEqual(
        expected,
      )
    }
    expect(certain).toBe(last)
  })

  test('that are killed leave no directory that a member would start on', async () => {
    const { of, member } = await start()
    for (let at = 0; at < 40; at += 1) await put(member, 'x'.repeat(100_000))
    await member.stop()
    const own = await openLevelDbBackend(member.dataDir, new MemoryLog())
    const rows = await rowsOf(own, Infinity)
    for (let round = 0; round < ROUNDS * 2; round += 1) {
      const to = join(of.directory, 'exported')
      const words = ['export', member.dataDir, '--to', to]
      const child = spawn(process.execPath, [join(ROOT, 'bin/etcdutl'), ...words])
      const ended = endingOf(child)
      // A kill before the first file leaves an empty directory, as if the command had never run.
      const hasBegun = () => existsSync(to) && readdirSync(to).length > 0
      await until('it has begun', async () => hasBegun() || child.exitCode !== null)
      await pause(below(200))
      child.kill('SIGKILL')
      await ended
      const isWhole = incompleteRestoreProblem(nodeDisk, to) === undefined
      // Rerunning the command needs no manual cleanup.
      if (!isWhole) expect(await utl(...words)).toMatchObject({ code: 0 })
      expect(await rowsOf(await openDatabase(join(to, 'member/snap/db')), Infinity)).toEqual(rows)
      rmSync(to, { recursive: true })
    }
  })
})
