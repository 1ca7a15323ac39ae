// Goal: after any restore of files, the cluster serves one state that it once had, or a member stops
// and gives advice that works. No member sets the newest data aside by itself.
// Method: copy a stopped cluster at three moments, combine the copies, and follow the printed advice.
import { execFileSync } from 'node:child_process'
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { base64, call } from '../../crash/corruption/members.js'
import { Cluster } from '../support/cluster.js'
import { IS_LONG } from '../support/long-run.js'
import { type MemberKind, type MemberProcess, ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const NEWEST = 2
const MOMENTS = [0, 1, NEWEST]
const GENERATED_COUNT = Number(process.env.FILE_RESTORES ?? (IS_LONG ? 12 : 1))
const WAIT_MS = 90_000

/** A moment. With `over`, its copy is unpacked over the newest files. */
type Copy = '0' | '1' | '2' | '0 over' | '1 over'
const momentOf = (copy: Copy): number => Number.parseInt(copy, 10)

interface Restore {
  readonly copies: readonly Copy[]
  /** The index of a member that starts only after the others have taken a write. */
  readonly late?: number | undefined
  readonly joins?: boolean
}

const anyRestore: fc.Arbitrary<Restore> = fc.record({
  copies: fc.array(fc.constantFrom<Copy>('0', '1', '2', '0 over', '1 over'), {
    minLength: 3,
    maxLength: 3,
  }),
  late: fc.constantFrom(undefined, 0, 1, 2),
  joins: fc.boolean(),
})

let cluster: Cluster
/** The state at each moment. */
let states: unknown[]

const copyPath = (member: MemberProcess, moment: number) => `${member.dataDir}-${moment}`
const killAll = () => Promise.all(cluster.members.map((member) => member.kill()))
const threeMembers = () => cluster.members as [MemberProcess, MemberProcess, MemberProcess]
const put = (member: MemberProcess, key: string) =>
  until('a put', () => call(member, 'kv/put', { key: base64(key) }), WAIT_MS)

async function stateOf(member: MemberProcess, end = 'l') {
  const { kvs } = await call(member, 'kv/range', { key: base64('k'), range_end: base64(end) })
  return { kvs, roles: (await call(member, 'auth/role/list')).roles }
}

function useCopiesOf(kinds: readonly MemberKind[]): void {
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'file-restores', kinds })
    states = []
    const [first] = threeMembers()
    for (const moment of MOMENTS) {
      if (moment > 0) for (const member of cluster.members) member.start()
      await cluster.healthy()
      await call(first, 'auth/role/add', { name: `role${moment}` })
      // Writes the backend, so that the role and the keys are in different batches.
      for (const member of cluster.members) await call(member, 'maintenance/hash')
      for (let count = 0; count < 10; count++) await put(first, `k${moment}/${count}`)
      for (const member of cluster.members) {
        states[moment] = await until('a read', () => stateOf(member))
        await call(member, 'maintenance/hash')
      }
      await killAll()
      for (const member of cluster.members)
        cpSync(member.dataDir, copyPath(member, moment), { recursive: true })
    }
  }, 300_000)
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(cluster.logs())
    await killAll()
  })
  afterAll(() => cluster.destroy())
}

function unpack(member: MemberProcess, copy: Copy): void {
  member.wipe()
  for (const moment of [...(copy.endsWith('over') ? [NEWEST] : []), momentOf(copy)])
    cpSync(copyPath(member, moment), member.dataDir, { recursive: true })
}

function start(member: MemberProcess, joins = false, ...flags: string[]): void {
  const urls = cluster.members.map(({ options }) => options.peerUrl)
  rmSync(member.logFile, { force: true })
  const common = [...cluster.joinFlags(), '--strict-reconfig-check=false', ...flags]
  member.start(joins ? [...common, `--join=${urls}`] : common)
}

const isServing = ({ clientUrl }: MemberProcess): Promise<boolean> =>
  fetch(`${clientUrl}/health`, { signal: AbortSignal.timeout(2000) }).then(
    ({ ok }) => ok,
    () => false,
  )

/** Waits until all serve, or one has exited, which it returns. */
async function firstToExit(members: readonly MemberProcess[]): Promise<MemberProcess | undefined> {
  const exited = () => members.find(({ isRunning }) => !isRunning)
  const areServing = async () => (await Promise.all(members.map(isServing))).every(Boolean)
  await until('the members serve or exit', async () => exited() ?? areServing(), WAIT_MS)
  return exited()
}

async function replace(member: MemberProcess): Promise<void> {
  await member.kill()
  member.wipe()
  start(member, true)
  // A learner rejects a linearizable read.
  await until(`${member.name} votes`, () => stateOf(member), WAIT_MS)
}

async function followAdvice(member: MemberProcess, { copies, joins }: Restore): Promise<void> {
  const error = member.log(4000)
  await killAll()
  if (error.includes('old and new files are mixed')) {
    expect(error).toContain('move their data directories away, and unpack the copies again')
    for (const [at, one] of cluster.members.entries()) {
      unpack(one, copies[at]?.[0] as Copy)
      start(one, joins)
    }
    return
  }
  expect(error).toContain('[WAL_DIVERGED]')
  // As a supervisor would.
  start(member, joins)
  expect(await member.ended()).toMatchObject({ code: 1 })
  const words = /"etcdutl (rescue [^"\\]+)/.exec(member.log())?.[1]?.split(' ') ?? []
  const cwd = member.options.directory
  execFileSync(process.execPath, [join(ROOT, 'bin/etcdutl'), ...words], { cwd, stdio: 'pipe' })
  member.wipe()
  renameSync(join(cwd, 'NEW-DIR'), member.dataDir)
  start(member, joins)
  for (const other of cluster.members) if (other !== member) await replace(other)
}

/** Checks that all members have the same data, and that it is the state of one of the moments. */
async function expectOneState(moments: readonly number[]): Promise<void> {
  const [first] = threeMembers()
  await put(first, 'written last')
  const read = (member: MemberProcess, end?: string) =>
    until(`a read from ${member.name}`, () => stateOf(member, end), WAIT_MS)
  expect(moments.map((moment) => states[moment])).toContainEqual(await read(first))
  for (const member of cluster.members)
    expect(await read(member, 'z')).toEqual(await read(first, 'z'))
}

/** Returns how often the operator had to act. */
async function run(restore: Restore): Promise<number> {
  const { copies, late = -1, joins } = restore
  const { members } = cluster
  for (const [at, member] of members.entries()) unpack(member, copies[at] as Copy)
  const [last, early] = [members[late], members.filter((_, at) => at !== late)]
  for (const member of early) start(member, joins)
  if (last !== undefined) {
    if ((await firstToExit(early)) === undefined)
      for (const member of early) await put(member, 'written meanwhile')
    start(last, joins)
  }
  for (let count = 0; ; count++) {
    const exited = await firstToExit(members)
    for (const member of members.filter((_, at) => copies[at] === '2'))
      expect(readdirSync(member.dataDir)).not.toContain('member-removed-1')
    if (exited === undefined) {
      await expectOneState(copies.map(momentOf))
      return count
    }
    expect(count, 'the advice does not lead in a circle').toBeLessThan(2)
    await followAdvice(exited, restore)
  }
}

/** These need no operator, here and in etcd. */
const HARMLESS: readonly Restore[] = [
  { copies: ['0', '0', '0'] },
  { copies: ['2', '0', '2'] },
  { copies: ['2', '1', '0'], late: 2 },
]

describe('one member', () => {
  useCopiesOf(['ours'])
  test.each(
    sampled<Copy>(['0 over', '1 over']),
  )('serves the copy "%s", and says so', async (copy) => {
    expect(await run({ copies: [copy] })).toBe(0)
    const [member] = threeMembers()
    expect(member.log()).toContain('serving the state of that copy')
    await member.restart()
    await expectOneState([momentOf(copy)])
  })
})

describe('three members', { timeout: 400_000 }, () => {
  useCopiesOf(['ours', 'ours', 'ours'])

  test.each(sampled(HARMLESS))('start by themselves after %j', async (restore) => {
    expect(await run(restore)).toBe(0)
  })

  test.each(
    sampled<Restore>([
      { copies: ['1 over', '1 over', '1 over'], joins: true },
      { copies: ['1', '1', '2'], late: 2, joins: true },
      { copies: ['0', '0', '2'], late: 2 },
    ]),
  )('stop with advice that works after %j', async (restore) => {
    expect(await run(restore)).toBe(1)
  })

  test.each(
    fc.sample(anyRestore, { seed: testSeed(), numRuns: GENERATED_COUNT }),
  )('reach one state after %j', async (restore) => void (await run(restore)))

  test('keep their newer data when an old copy is forced, whichever starts first', async () => {
    const [old, ...others] = threeMembers()
    unpack(old, '0')
    start(old, true, '--force-new-cluster')
    await put(old, 'written alone')
    for (const member of others) {
      unpack(member, '2')
      start(member, true)
      expect(await firstToExit([member])).toBe(member)
      expect(member.log()).toContain('To keep the newer data, stop that member')
    }
    await old.kill()
    for (const member of others) start(member, true)
    expect(await firstToExit(others)).toBeUndefined()
    unpack(old, '0')
    start(old, true, '--force-new-cluster')
    expect(await firstToExit([old])).toBe(old)
    expect(old.log()).toContain('a quorum of its cluster is running')
    await replace(old)
    await expectOneState([NEWEST])
  })

  const scenarios = sampled([
    ['rejoin a forced member that has all their writes', rejoinForced],
    ['catch up from a leader that resumes with its memory', () => resumeLeader(false)],
    ['catch up from such a leader with --join', () => resumeLeader(true)],
  ])
  test.each(scenarios)('%s', async (_, scenario) => {
    await scenario()
    await expectOneState([NEWEST])
  })
})

async function rejoinForced(): Promise<void> {
  const [survivor, ...others] = threeMembers()
  unpack(survivor, '2')
  start(survivor, true, '--force-new-cluster')
  for (const [at, member] of others.entries()) {
    await put(survivor, 'written alone')
    unpack(member, at === 0 ? '1' : '2')
    start(member, true)
    await until(`${member.name} votes`, () => stateOf(member), WAIT_MS)
  }
}

async function resumeLeader(joins: boolean): Promise<void> {
  for (const member of cluster.members) {
    unpack(member, '2')
    start(member, joins)
  }
  await cluster.healthy()
  const leader = await cluster.leader()
  const followers = cluster.members.filter((member) => member !== leader)
  leader.signal('SIGSTOP')
  await Promise.all(followers.map((member) => member.kill()))
  for (const member of followers) {
    unpack(member, '1')
    // Machines resume together, so these two have no time for an election.
    start(member, joins, '--election-timeout=50000', '--initial-election-tick-advance=false')
  }
  for (const { options } of followers)
    await until('a peer port', async () => (await fetch(`${options.peerUrl}/members`)).ok, WAIT_MS)
  leader.signal('SIGCONT')
  for (let exited = await firstToExit(followers); exited; exited = await firstToExit(followers)) {
    expect(exited.log()).toContain('If the other members have no quorum: start this member again')
    start(exited, joins)
  }
}

describeWith(['etcd'], 'three members of etcd', () => {
  useCopiesOf(['etcd', 'etcd', 'etcd'])
  // These cases test only etcd, so CI runs none of them.
  test.each(
    sampled([...HARMLESS, { copies: ['1 over', '1 over', '1 over'] }], 0),
  )('start by themselves after %j', async (restore) => expect(await run(restore)).toBe(0))
})
