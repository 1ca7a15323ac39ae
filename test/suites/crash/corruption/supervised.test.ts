// Goal: with a supervisor that only restarts the process, self-repair is never worse than --auto-repair=false: after faults that
// end by themselves, and after two faults at once. Method: three processes with --join, whose directories are damaged as in
// cases.ts. Read errors are injected below Node.js. CI runs a sample; `npm run release-check -- damage` runs every case.
import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { assertCanStart } from '../../../../src/cmd/etcdutl/backend/inspect-member.js'
import { sampled } from '../../../support/sampled.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { Cluster } from '../../interop/support/cluster.js'
import { type MemberProcess, ROOT } from '../../interop/support/member-process.js'
import { describeWith } from '../../interop/support/requirements.js'
import { until } from '../../interop/support/until.js'
import { createRandom, pick, type Random, shuffled } from '../random.js'
import { casesOf, type Damage, damaged } from './cases.js'
import { writeFirst, writeSecond } from './directories.js'
import { type Contents, call, contentsOf } from './members.js'
import { SupervisedMember } from './supervised-member.js'

const RECURSIVE = { recursive: true, force: true }
const WITHIN_MS = 90_000
const ENVIRONMENT = { ETCD_TEST_SEGMENT_BYTES: '900' }
const FLAGS = [
  '--snapshot-count=12',
  '--heartbeat-interval=40',
  '--election-timeout=400',
  '--strict-reconfig-check=false',
  '--unsafe-no-fsync',
]

const PARTS = {
  WAL: /^wal/,
  snapshots: /^snap/,
  segments: /^leveldb\/segments/,
  tables: /^leveldb(\/\d+\.ldb)?$/,
  manifest: /^leveldb\/(CURRENT|MANIFEST)/,
  'LevelDB log': /^leveldb\/\d+\.log$/,
}
type Part = keyof typeof PARTS
const ALL_PARTS = Object.keys(PARTS) as Part[]

/** Faults with which a member cannot start. */
const TEMPORARY = (['WAL', 'segments', 'tables', 'manifest'] as const).flatMap((part) =>
  (['remove', 'flip', 'truncate'] as const).flatMap((kind) =>
    (['one member', 'all members'] as const).map((target) => ({ part, kind, target })),
  ),
)
const PAIRS = ALL_PARTS.flatMap((first, at) =>
  ALL_PARTS.slice(at).flatMap((second) =>
    (['the same member', 'its source'] as const).map((target) => ({ first, second, target })),
  ),
)

describeWith(['daemon', 'etcdctl'], 'members under a supervisor', () => {
  let cluster: Cluster
  let members: readonly [MemberProcess, MemberProcess, MemberProcess]
  let contents: Contents
  let running: SupervisedMember[] = []
  let random: Random

  const pathOf = ({ dataDir }: MemberProcess, name = ''): string => join(dataDir, 'member', name)

  beforeAll(async () => {
    cluster = await Cluster.start({
      name: 'supervised',
      kinds: ['ours', 'ours', 'ours'],
      flags: FLAGS,
      adapt: async (options) => ({ ...options, environment: ENVIRONMENT }),
    })
    members = cluster.members as [MemberProcess, MemberProcess, MemberProcess]
    await writeFirst(members[0])
    // This turns the LevelDB log into a table.
    for (const member of members) await call(member, 'maintenance/defragment')
    await writeSecond(members[0])
    contents = await contentsOf(members[0])
    for (const member of members) {
      expect(await contentsOf(member)).toEqual(contents)
      // This writes the backend.
      await call(member, 'maintenance/hash')
    }
    await Promise.all(members.map((member) => member.kill()))
    for (const member of members) {
      rmSync(pathOf(member, 'reserve'), RECURSIVE)
      renameSync(member.dataDir, `${member.dataDir}.pristine`)
    }
  })
  afterAll(() => cluster?.destroy())

  async function reset(): Promise<void> {
    await Promise.all(running.map((member) => member.stop()))
    running = []
    for (const { dataDir } of members) {
      rmSync(dataDir, RECURSIVE)
      cpSync(`${dataDir}.pristine`, dataDir, RECURSIVE)
    }
  }

  beforeEach(async ({ task }) => {
    random = createRandom(
      [...task.name].reduce((sum, one) => (sum * 31 + one.charCodeAt(0)) | 0, testSeed()),
    )
    await reset()
  })
  afterEach(({ task }) => {
    if (task.result?.state !== 'fail') return
    for (const { process: member, log } of running)
      process.stderr.write(`${member.name}:\n${log.slice(-4000)}\n`)
  })

  function start(member: MemberProcess, environment: Record<string, string> = {}) {
    const urls = members.map(({ options }) => options.peerUrl).join(',')
    const supervised = new SupervisedMember(member, [...FLAGS, `--join=${urls}`], environment)
    running.push(supervised)
    return supervised
  }

  const damagesTo = (member: MemberProcess, part: Part): readonly Damage[] =>
    [...casesOf(pathOf(member))].filter(({ path }) => PARTS[part].test(path))

  /** Returns a function that ends the fault in one step, as mounting a disk does. */
  function inflict(member: MemberProcess, damage: Damage): () => void {
    const [path, original] = [pathOf(member, damage.path), `${member.dataDir}.original`]
    // The first fault of a pair may have removed the target of the second.
    const bytes = statSync(path, { throwIfNoEntry: false })?.size ?? -1
    if (damage.kind === 'remove' ? bytes < 0 : bytes <= damage.offset) return () => undefined
    rmSync(original, RECURSIVE)
    renameSync(path, original)
    if (damage.kind !== 'remove')
      writeFileSync(path, damaged(readFileSync(original), damage, testSeed()))
    return () => renameSync(original, path)
  }

  async function preventStart(member: MemberProcess, part: Part, kind: Damage['kind']) {
    const paths = { dataDir: member.dataDir, walDir: pathOf(member, 'wal') }
    const damages = damagesTo(member, part).filter((one) => one.kind === kind)
    for (const damage of shuffled(random, damages)) {
      const undo = inflict(member, damage)
      if (
        await assertCanStart(paths).then(
          () => false,
          () => true,
        )
      )
        return undo
      undo()
    }
    throw new Error('no such damage prevents a start')
  }

  async function expectService(expected: readonly MemberProcess[], what: string): Promise<void> {
    const waitedFor = running.filter((one) => expected.includes(one.process))
    await until(what, () => waitedFor.every(({ served }) => served !== undefined), WITHIN_MS)
    for (const { served = contents } of running) expect(served, what).toEqual(contents)
  }

  const expectNoReplacement = (): void =>
    expect(members.filter(({ dataDir }) => existsSync(`${dataDir}/member-removed-1`))).toEqual([])

  for (const { part, kind, target } of sampled(TEMPORARY)) {
    test(`resume after a temporary fault on ${target}: ${kind} in the ${part}`, async () => {
      const affected = target === 'one member' ? members.slice(0, 1) : members
      const undos: (() => void)[] = []
      for (const member of affected) undos.push(await preventStart(member, part, kind))
      // The others start later, or there would be no wait.
      for (const member of affected) start(member)
      await until('all wait', () => running.every(({ isSettled }) => isSettled), WITHIN_MS)
      for (const undo of undos) undo()
      const hasResumed = ({ log }: SupervisedMember) => log.includes('"starting etcd server"')
      if (target === 'one member')
        await until('it resumes', () => running.every(hasResumed), WITHIN_MS)
      for (const member of members.slice(affected.length)) start(member)
      await expectService(members, 'all serve')
      expectNoReplacement()
    })
  }

  for (const target of sampled(['one member', 'all members'])) {
    test(`resume after temporary read errors on ${target}`, async () => {
      const [LD_PRELOAD, FAILING_READS] = ['failing-reads.so', 'reads-fail'].map((name) =>
        join(cluster.directory, name),
      ) as [string, string]
      const source = join(ROOT, 'test/support/failing-reads.c')
      execFileSync('cc', ['-shared', '-fPIC', '-o', LD_PRELOAD, source, '-ldl'])
      const failing = { LD_PRELOAD, FAILING_READS, UV_USE_IO_URING: '0' }
      const affected = target === 'one member' ? members.slice(0, 1) : members
      for (const member of members) start(member, affected.includes(member) ? failing : {})
      await expectService(members, 'all serve before the fault')
      writeFileSync(FAILING_READS, '')
      // A snapshot reads every row from its file.
      await Promise.allSettled(affected.map((member) => call(member, 'maintenance/snapshot')))
      const repairs = ({ log }: SupervisedMember) => log.includes('repairing this member')
      await until(
        'repairs begin',
        () => running.slice(0, affected.length).every(repairs),
        WITHIN_MS,
      )
      rmSync(FAILING_READS)
      for (const member of members)
        expect(await until('it serves', () => contentsOf(member), WITHIN_MS)).toEqual(contents)
      expectNoReplacement()
    })
  }

  for (const { first, second, target } of sampled(PAIRS)) {
    test(`fare no worse with a fault in the ${first}, and in the ${second} of ${target}`, async () => {
      const [member, source, third] = members
      const other = target === 'its source' ? source : member
      const [one, two] = [
        pick(random, damagesTo(member, first)),
        pick(random, damagesTo(other, second)),
      ]
      const what = `${one.title}; ${two.title}`
      const damage = (): void => {
        inflict(member, one)
        inflict(other, two)
      }

      damage()
      for (const each of members) start(each, { ETCD_AUTO_REPAIR: 'false' })
      const lacksQuorum = () => running.filter(({ hasExited }) => hasExited).length > 1
      await until(
        what,
        () => lacksQuorum() || running.every(({ isSettled }) => isSettled),
        WITHIN_MS,
      )
      await expectService([], what)
      const serving = running.filter(({ served }) => served).map(({ process }) => process)

      await reset()
      damage()
      // The third member starts later, so that a repair asks the damaged source first.
      const early = [start(member), start(source)]
      await until(what, () => early.some(({ isSettled }) => isSettled), WITHIN_MS)
      start(third)
      const hasWalFault = first === 'WAL'
      await expectService(hasWalFault ? serving : members, what)
      await until(what, () => early.every(({ isSettled }) => isSettled), WITHIN_MS)
      await expectService([], what)
    })
  }
})
