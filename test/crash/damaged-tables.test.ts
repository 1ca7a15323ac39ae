// Goal: a value that was changed on the disk is never served as sound, whenever the process ends between its start and
// the end of its check. Method: rounds on copies of one store that is large enough to be verified beside the start, and
// that LevelDB compacts as soon as it is opened. A bit of a table is changed; the member is started some times with a
// disk that is slow for the check, and killed, most often when LevelDB has written the tables anew. Then it is started
// to its end: it refuses and names the damage, or every key has the value that was acknowledged. CRASH_DAMAGE_SECONDS
// (20) says how long rounds begin, TEST_SEED repeats the choices.
import { createHash } from 'node:crypto'
import {
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { V3Client } from '../interop/support/clients/v3-client.js'
import { Cluster } from '../interop/support/cluster.js'
import type { MemberProcess } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { testSeed } from '../support/test-seed.mjs'
import { createRandom, pick } from './random.js'

const SECONDS = Number(process.env.CRASH_DAMAGE_SECONDS ?? 20)
const SEED = testSeed()
const VALUE_BYTES = 1024 * 1024
/** With what is in the log by then, LevelDB has enough of them to compact at the next opening. */
const TABLES = 5
const KEYS_IN_LOG = 3
const KILLS_MAX = 2
const DELAY_MS_MAX = 1000
/** Makes each table that a thread reads take so many milliseconds more. */
const SLOW_TABLES = `
const { isMainThread } = require('node:worker_threads')
const fs = require('node:fs')
const read = fs.readFileSync
const wait = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000)
fs.readFileSync = (...order) => {
  const content = read(...order)
  if (!isMainThread && content.length > 1_000_000) wait()
  return content
}
require('node:module').syncBuiltinESMExports()
`

const keyOf = (at: number): string => `k/${String(at).padStart(3, '0')}`
/** Follows from the key, and no two are alike. */
const soundValue = (key: string): string =>
  createHash('sha256')
    .update(key)
    .digest('hex')
    .repeat(VALUE_BYTES / 64)

describeWith(['daemon', 'etcdctl'], `a changed bit in a table (TEST_SEED=${SEED})`, () => {
  const random = createRandom(SEED)
  let cluster: Cluster
  let member: MemberProcess
  let pristine = ''
  let slowTables = ''
  let keyCount = 0

  const store = (): string => join(member.dataDir, 'member', 'leveldb')
  const tables = (): string[] =>
    readdirSync(store())
      .filter((name) => name.endsWith('.ldb'))
      .sort()

  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'damaged-tables', kinds: ['ours'] })
    member = pick(random, cluster.members)
    pristine = join(cluster.folder, 'pristine')
    slowTables = join(cluster.folder, 'slow-tables.cjs')
    writeFileSync(slowTables, SLOW_TABLES)
    const client = new V3Client(member.clientUrl)
    const put = async (): Promise<void> => {
      const key = keyOf(keyCount++)
      await client.put(key, soundValue(key))
    }
    while (tables().length < TABLES) await put()
    for (let count = 0; count < KEYS_IN_LOG; count++) await put()
    client.close()
    await member.kill()
    cpSync(member.dataDir, pristine, { recursive: true })
  })
  afterAll(async () => {
    await cluster?.destroy()
  })

  /** Changes a bit of a table, of the newest one as often as of all others. */
  function damage(): string {
    const path = join(store(), random(2) === 0 ? pick(random, tables()) : (tables().at(-1) ?? ''))
    const at = random(statSync(path).size)
    const file = openSync(path, 'r+')
    const byte = Buffer.alloc(1)
    readSync(file, byte, 0, 1, at)
    byte[0] = (byte[0] ?? 0) ^ (1 << random(8))
    writeSync(file, byte, 0, 1, at)
    closeSync(file)
    return `${path} at ${at}`
  }

  async function startAndKill(): Promise<void> {
    const isCompacted = (): boolean =>
      readFileSync(join(store(), 'LOG'), 'utf8').includes(' compacted to: ')
    rmSync(join(store(), 'LOG'), { force: true })
    const before = member.log().length
    member.start(undefined, { NODE_OPTIONS: `--require ${slowTables}` })
    // The copy may be of a moment between two compactions, and the changed table an unfinished one.
    const isServing = (): boolean => member.log().includes('ready to serve client requests', before)
    if (random(4) > 0)
      await until(
        'tables are written anew',
        () => !member.isRunning || isCompacted() || isServing(),
      )
    else await pause(random(DELAY_MS_MAX))
    await member.kill()
  }

  /** Why the member refused, or undefined: it serves. */
  async function startToTheEnd(): Promise<string | undefined> {
    const before = member.log().length
    member.start()
    return await until('it serves or refuses', async () => {
      if (!member.isRunning) return { why: member.log().slice(before) }
      const { ok } = await fetch(`${member.clientUrl}/health`)
      return ok && { why: undefined }
    }).then(({ why }) => why)
  }

  async function wrongKeys(): Promise<string[]> {
    const client = new V3Client(member.clientUrl)
    const wrong: string[] = []
    for (let at = 0; at < keyCount; at++) {
      const { kvs } = await client.range({ key: keyOf(at) })
      if (String(kvs[0]?.value) !== soundValue(keyOf(at))) wrong.push(keyOf(at))
    }
    client.close()
    return wrong
  }

  test('ends in a refusal or in the sound value, whenever the process is killed', async () => {
    const outcomes: string[] = []
    const untilMs = Date.now() + SECONDS * 1000
    while (Date.now() < untilMs || !outcomes.includes('refused')) {
      await member.kill()
      rmSync(member.dataDir, { recursive: true, force: true })
      cpSync(pristine, member.dataDir, { recursive: true })
      const where = damage()
      for (let kills = 1 + random(KILLS_MAX); kills > 0; kills--) await startAndKill()
      const why = await startToTheEnd()
      if (why === undefined) expect(await wrongKeys(), where).toEqual([])
      else
        expect(why, where).toMatch(
          /store: .*\.ldb at offset \d+: .*(has every entry|restore a backup)/,
        )
      outcomes.push(why === undefined ? 'sound' : 'refused')
    }
  })
})
