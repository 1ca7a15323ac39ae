// Goal: after any damage to one file, a member serves exactly the right data or stops with a coded error. A failed start changes
// nothing, and its advice keeps its promise. Method: cases.ts applied to directories.ts, with members in this process.
// CI runs a sample that the test seed chooses; `npm run release-check -- damage` runs every case.
import { createHash } from 'node:crypto'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest'
import type { Etcd, EtcdOptions } from '../../../../src/server/etcd.js'
import { UNPACK_AGAIN } from '../../../../src/server/recovery/advice.js'
import { run } from '../../../cmd/etcdutl/offline.js'
import { sampled } from '../../../support/sampled.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { casesOf, type Damage, damaged } from './cases.js'
import { DIRECTORIES, type Directory } from './directories.js'
import { type Contents, call, contentsOf, type KeyValue, Members } from './members.js'

// Small files, so that a few writes fill several WAL segments and backend segments.
vi.mock('../../../../src/store/wal/record.js', async (original) => ({
  ...(await original<object>()),
  SEGMENT_BYTES: 3072,
}))
vi.stubEnv('ETCD_TEST_SEGMENT_BYTES', '900')

const SAMPLE_PER_DIRECTORY = 8
const EXIT_DATA_LOST = 7
const RECURSIVE = { recursive: true, force: true }

const root = mkdtempSync(join(tmpdir(), 'damage-'))
const work = join(root, 'work')
const members = new Members(work)
const dataDir = members.dataDir('m')
const outcomes: Record<string, number> = {}

type Failure = Readonly<{ code: string; message: string; paths: readonly string[] }>
type Loss = Readonly<{ keys: { key: string; state: string }[]; other: { kind: string }[] }>
/** `mayLoseTail`: the damage is at the end of the WAL, where it looks like a torn write or a copy of a running member. */
type Case = Directory & Readonly<{ mayLoseTail: boolean; peer: Etcd | undefined }>

const digest = (data: Buffer | string): string => createHash('sha1').update(data).digest('hex')

const fingerprint = (): string[] =>
  readdirSync(dataDir, { recursive: true, encoding: 'utf8' })
    .map((name) => join(dataDir, name))
    .map((path) => (statSync(path).isFile() ? `${path} ${digest(readFileSync(path))}` : path))
    .sort()

/** Starts the member and reads everything. */
async function serve(options: EtcdOptions = {}): Promise<Contents | Failure> {
  const before = fingerprint()
  let [member, endMessage]: [Etcd?, string?] = []
  try {
    member = await members.start('m', {
      autoRepair: false,
      // A periodic merge could find a corrupt row while a running member still waits for a leader.
      backendBatchInterval: '1h',
      ...options,
      onEnd: (_, text) => (endMessage = text),
    })
    return await contentsOf(member)
  } catch (error) {
    if (member === undefined) expect(fingerprint(), `after ${error}`).toEqual(before)
    await member?.stop()
    const message = endMessage ?? String(error)
    const code = /\[([A-Z_]+)\]$/.exec(message)?.[1]
    if (code === undefined) throw new Error(`no error code in: ${message}`, { cause: error })
    return { code, message, paths: (error as { advice?: Failure }).advice?.paths ?? [] }
  } finally {
    await member?.stop()
  }
}

/** The state that `served` must equal. No file can prove that writes were acknowledged if only the WAL's lost end had them. */
const expectedFor = (
  served: Contents,
  { contents, beforeUnflushed, mayLoseTail }: Case,
): Contents =>
  (mayLoseTail && beforeUnflushed?.find(({ revision }) => revision === served.revision)) || contents

function checkServed(served: Contents, given: Case): string {
  const expected = expectedFor(served, given)
  const hasWarned = given.mayLoseTail && members.logged.join().includes('the WAL ends before')
  // Only the WAL has the latest v2 writes.
  expect(served).toEqual(hasWarned ? { ...expected, v2: served.v2 } : expected)
  return isDeepStrictEqual(served, given.contents) ? 'serves all data' : 'loses the end of the WAL'
}

async function checkRescue(given: Case): Promise<string> {
  const [rescued, before] = [members.dataDir('rescued'), fingerprint()]
  const { code, out, err } = await run(
    'rescue',
    dataDir,
    '--data-dir',
    rescued,
    '--bump-revision=0',
    '-w',
    'json',
  )
  expect([0, EXIT_DATA_LOST], err).toContain(code)
  expect(fingerprint()).toEqual(before)
  const served = await contentsOf(await members.start('rescued'))
  const { keys, other }: Loss = JSON.parse(out).loss
  expect(code === 0).toBe(keys.length + other.length === 0)
  const reports = (kind: string): boolean => other.some((one) => one.kind === kind)
  const mayLoseTail = reports('latest-writes') || (given.mayLoseTail && !reports('unknown-keys'))
  // Revisions and versions shift if unknown writes are lost.
  const promised = (kv?: KeyValue) => (kv && reports('unknown-keys') ? [kv.value, kv.lease] : kv)
  const expected = expectedFor(served, { ...given, mayLoseTail })
  for (const key of Object.keys({ ...expected.keys, ...served.keys })) {
    const state = keys.find((one) => one.key === key)?.state
    if (state === 'uncertain' || (reports('unknown-keys') && !(key in served.keys))) continue
    const wanted = state === 'lost' ? undefined : expected.keys[key]
    expect(promised(served.keys[key]), out).toEqual(promised(wanted))
  }
  if (!reports('metadata')) expect(served.metadata, out).toEqual(expected.metadata)
  if (!reports('v2')) expect(served.v2, out).toEqual(expected.v2)
  if (code === 0) expect(served).toEqual(expected)
  const hasAllKeys = isDeepStrictEqual(served.keys, given.contents.keys)
  return `rescue exits with ${code} and returns ${hasAllKeys ? 'all' : 'some'} v3 keys`
}

async function replaceMember({ peer, peers = [] }: Case): Promise<EtcdOptions> {
  if (peer === undefined) throw new Error('a single member cannot be replaced')
  const listed: { ID: string; name: string }[] = (await call(peer, 'cluster/member/list')).members
  await call(peer, 'cluster/member/remove', { ID: listed.find(({ name }) => name === 'm')?.ID })
  await call(peer, 'cluster/member/add', { peerURLs: [members.peerUrl('m')] })
  rmSync(join(dataDir, 'member'), RECURSIVE)
  return { initialCluster: members.cluster([...peers, 'm']), initialClusterState: 'existing' }
}

/** Does the first thing that the message advises. */
async function followAdvice({ message, paths }: Failure, given: Case): Promise<string> {
  // No case unpacks an older copy, so the step for that does not apply.
  const applicable = message.replace(UNPACK_AGAIN, '')
  const advice = /etcdutl rescue|replace this member|--enable-v2=false|\bmove /.exec(
    applicable,
  )?.[0]
  if (advice === 'etcdutl rescue') return checkRescue(given)
  if (advice === undefined) throw new Error(`no advice in: ${message}`)
  if (advice === 'move ') for (const path of paths) rmSync(path, RECURSIVE)
  const enableV2 = advice !== '--enable-v2=false'
  const options = advice === 'replace this member' ? await replaceMember(given) : { enableV2 }
  const expected = enableV2 ? given.contents : { ...given.contents, v2: null }
  expect(await serve(options), message).toEqual(expected)
  return advice.trim()
}

/** With --auto-repair, nothing that has a lossless remedy may need an operator, except for --join. */
async function checkSelfRepair(given: Case): Promise<string> {
  let endMessage: string | undefined
  let served: Contents | undefined
  try {
    const member = await members.start('m', { onEnd: (_, text) => (endMessage = text) })
    const read = async () => (endMessage === undefined ? await contentsOf(member) : undefined)
    served = await vi.waitFor(read, { timeout: 50_000 })
  } catch (error) {
    endMessage ??= String(error)
  }
  const isRepaired = members.logged.join().includes('repairing this member')
  if (served !== undefined) return `${isRepaired ? 'repaired: ' : ''}${checkServed(served, given)}`
  expect(endMessage).toMatch(/\[[A-Z_]+\]$/)
  if (given.peer !== undefined) expect(endMessage).toMatch(/--join=|VERSION_TOO_NEW/)
  else expect(endMessage).not.toMatch(/; move .*\[(BACKEND|FORMAT)_/)
  return `with --auto-repair, stops with ${/\[([A-Z_]+)\]$/.exec(endMessage ?? '')?.[1]}`
}

async function check(
  directory: Directory,
  pristine: string,
  damage: Damage,
  repairs: boolean,
): Promise<string> {
  rmSync(work, RECURSIVE)
  cpSync(pristine, work, RECURSIVE)
  members.logged.length = 0
  const walFiles = readdirSync(join(dataDir, 'member/wal')).filter((name) => name.endsWith('.wal'))
  const mayLoseTail = damage.path === `wal/${walFiles.sort().at(-1)}` && damage.kind !== 'flip'
  const path = join(dataDir, 'member', damage.path)
  if (damage.kind === 'remove') rmSync(path, RECURSIVE)
  else writeFileSync(path, damaged(readFileSync(path), damage, testSeed()))

  const before = fingerprint()
  const verified = await run('verify', '--data-dir', dataDir)
  expect(fingerprint(), 'after etcdutl verify').toEqual(before)

  const [peer] = await Promise.all((directory.peers ?? []).map((name) => members.start(name)))
  const given = { ...directory, mayLoseTail, peer }
  if (repairs) return checkSelfRepair(given)
  const outcome = await serve()
  if (!('code' in outcome)) return checkServed(outcome, given)
  expect(verified.code, `etcdutl verify missed: ${outcome.message}`).not.toBe(0)

  const failed = members.dataDir('failed')
  cpSync(dataDir, failed, RECURSIVE)
  cpSync(join(pristine, 'm/member', damage.path), path, RECURSIVE)
  expect(await serve(), 'after the damage is undone').toEqual(directory.contents)
  // A member with peers must not forget the entries that it has just acknowledged.
  if (peer === undefined) {
    rmSync(dataDir, RECURSIVE)
    cpSync(failed, dataDir, RECURSIVE)
  }
  return `${outcome.code}: ${await followAdvice(outcome, given)}`
}

afterEach(() => members.stopAll())
afterAll(() => {
  rmSync(root, RECURSIVE)
  for (const [outcome, count] of Object.entries(outcomes).sort())
    process.stderr.write(`${String(count).padStart(5)} ${outcome}\n`)
})

for (const [name, build] of Object.entries(DIRECTORIES)) {
  const pristine = join(root, name)
  rmSync(work, RECURSIVE)
  mkdirSync(work)
  const directory = await build(members).finally(() => members.stopAll())
  // The reserve has no meaning, and its size depends on how long the member ran.
  cpSync(work, pristine, { ...RECURSIVE, filter: (path) => !path.endsWith('/member/reserve') })
  // A sample is consecutive, so the cases are shuffled.
  const cases = [...casesOf(join(pristine, 'm/member'))]
    .flatMap((damage) => [
      { damage, repairs: false, title: damage.title },
      { damage, repairs: true, title: `${damage.title}, with --auto-repair` },
    ])
    .sort((one, other) => digest(one.title).localeCompare(digest(other.title)))
  describe(name, () => {
    for (const { damage, repairs, title } of sampled(cases, SAMPLE_PER_DIRECTORY)) {
      test(title, { timeout: 60_000 }, async () => {
        const outcome = await check(directory, pristine, damage, repairs)
        outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
      })
    }
  })
}
