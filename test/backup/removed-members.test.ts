// Goal: the backups of a removed member stay in the cluster's timeline until they expire, and files
// of another cluster or a living member are never deleted. Method: simulated clusters with equal
// member ids write to one directory.
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { timeText } from '../../src/backup/file-names.js'
import { etcdutl, type TimelineJson } from './run-etcdutl.js'
import { encodingFor, SimulatedCluster, type SimulatedMember } from './simulated-cluster.js'

const plain = encodingFor([])
const RETENTION = 2

function setup() {
  const base = join(import.meta.dirname, '../../.tmp')
  mkdirSync(base, { recursive: true })
  const directory = mkdtempSync(join(base, 'removed-members-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const backupDir = join(directory, 'backups')
  const world = { directory, backupDir, nowMs: Date.parse('2020-03-01T00:00:00Z'), serial: 0 }
  /** In each round, the running members archive a write and save a snapshot. */
  const run = async (cluster: SimulatedCluster, rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round += 1) {
      world.nowMs += 1000
      await cluster.write('key', `v${world.serial}`)
      for (const { running } of cluster.members) {
        await running?.archive.flush()
        await running?.scheduler.poll()
      }
    }
  }
  const start = async (rounds: number, retention = RETENTION) => {
    const cluster = await SimulatedCluster.start(world)
    onTestFinished(() => cluster.close())
    const first = cluster.addMember(plain, retention)
    await run(cluster, rounds)
    return { cluster, first }
  }
  const filesOf = ({ id }: SimulatedMember) =>
    readdirSync(backupDir).filter((name) => name.includes(id))
  const timelines = async (path = backupDir) => {
    const { out } = await etcdutl('snapshot', 'list', path, '-w', 'json')
    return (JSON.parse(out).timelines as readonly TimelineJson[]).map(({ members }) => members)
  }
  return { world, run, start, filesOf, timelines }
}

/** Replaces a member with one that receives a snapshot, so that their archives do not overlap. */
async function replace(cluster: SimulatedCluster, member: SimulatedMember) {
  await cluster.remove(member, 'requested')
  return cluster.addMember(plain, RETENTION, 1, cluster.lastIndex + 1)
}

test('the backups of a removed member expire with the retention of its successor', async () => {
  const { run, start, filesOf } = setup()
  const { cluster, first } = await start(2)
  const before = filesOf(first)
  await cluster.remove(first, 'requested')
  const successor = cluster.addMember(plain, RETENTION)
  await successor.running?.archive.flush()
  await run(cluster, RETENTION - 1)
  expect(filesOf(first)).toEqual(before)
  cluster.restart(successor, 2)
  await run(cluster, 1)
  expect(filesOf(first)).toEqual([])
})

test.each([
  ['a forced removal', 'forced', RETENTION],
  ['a longer retention', 'requested', 3 * RETENTION],
] as const)('the backups of a member with %s are kept', async (_, how, retention) => {
  const { run, start, filesOf } = setup()
  const { cluster, first } = await start(retention, retention)
  const before = filesOf(first)
  await cluster.remove(first, how)
  cluster.addMember(plain, RETENTION)
  await run(cluster, RETENTION + 1)
  expect(filesOf(first)).toEqual(before)
})

test('expired backups are kept if two data directories have the removed id', async () => {
  const { run, start, filesOf } = setup()
  const other = await start(1)
  const { cluster, first } = await start(2)
  const before = [other.first, first].map(filesOf)
  await cluster.remove(first, 'requested')
  cluster.addMember(plain, RETENTION)
  await run(cluster, RETENTION + 1)
  expect([other.first, first].map(filesOf)).toEqual(before)
})

test('members that replaced each other form one timeline without a shared entry', async () => {
  const { world, run, start, timelines } = setup()
  const { cluster, first } = await start(2)
  const firstEnd = new Date(world.nowMs).toISOString()
  const second = await replace(cluster, first)
  await run(cluster, 1)
  const third = await replace(cluster, second)
  await run(cluster, RETENTION + 1)
  expect(await timelines()).toEqual([[first.id, second.id, third.id]])
  expect(await timelines(join(world.backupDir, `etcd-${first.id}`))).toEqual([[first.id]])
  const restore = async (name: string, ...flags: readonly string[]) => {
    const dataDir = join(world.directory, name)
    return (await etcdutl('snapshot', 'restore', world.backupDir, '--data-dir', dataDir, ...flags))
      .log
  }
  expect(await restore('newest')).toContain('"revision": 8,')
  expect(await restore('earlier', '--to-time', firstEnd)).toContain('"revision": 4,')
})

/** Revision 5 is in no WAL archive that follows a snapshot. */
async function withGap(kind: 'replaced' | 'compacted' | 'corrupt' | 'same member') {
  const { world, run, start, filesOf } = setup()
  const { cluster, first } = await start(2, 10)
  first.running = undefined
  const member = kind === 'same member' ? first : await replace(cluster, first)
  await cluster.write('key', 'between')
  await cluster.write('key', 'later')
  if (kind === 'same member') cluster.restart(first, cluster.lastIndex + 1)
  if (kind === 'compacted') await cluster.compact(6)
  await run(cluster, 1)
  if (kind === 'corrupt') {
    const [snapshot = ''] = filesOf(member).filter((name) => name.endsWith('.db'))
    await run(cluster, 1)
    truncateSync(join(world.backupDir, snapshot), 5000)
  }
  const dataDir = join(world.directory, 'restored')
  const restore = (...args: readonly string[]) =>
    etcdutl(
      'snapshot',
      'restore',
      ...args,
      '--to-revision',
      '5',
      '--bump-revision=0',
      '--data-dir',
      dataDir,
    )
  const revision = async () => {
    const { out } = await etcdutl(
      'snapshot',
      'status',
      join(dataDir, 'member/snap/db'),
      '-w',
      'json',
    )
    return JSON.parse(out).revision
  }
  return { path: join(world.backupDir, `etcd-${member.id}`), restore, revision }
}

test("a revision between two members is restored from the successor's snapshot", async () => {
  const { path, restore, revision } = await withGap('replaced')
  expect((await restore(path)).log).toContain('rolling back only the keys')
  expect(await revision()).toBe(5)
})

test("a revision between two members survives the loss of the successor's first snapshot", async () => {
  const { path, restore, revision } = await withGap('corrupt')
  expect((await restore(path)).log).toContain('rolling back only the keys')
  expect(await revision()).toBe(5)
})

test('a compacted revision between two members needs --accept-data-loss', async () => {
  const { path, restore, revision } = await withGap('compacted')
  expect((await restore(path)).log).toContain('add --accept-data-loss')
  await restore(path, '--accept-data-loss')
  expect(await revision()).toBe(4)
})

test("the error for a gap in one member's archive names the snapshot with the revision", async () => {
  const { path, restore, revision } = await withGap('same member')
  const { log } = await restore(path)
  const [, snapshot = ''] = /yet, restore (.+\.db) with/.exec(log) ?? []
  expect((await restore(snapshot)).code, log).toBe(0)
  expect(await revision()).toBe(5)
})

test('a member of another cluster with a removed id keeps its files and its timeline', async () => {
  const { run, start, filesOf, timelines } = setup()
  const other = await start(1)
  const before = filesOf(other.first)
  const { cluster, first } = await start(0)
  await cluster.remove(first, 'requested')
  cluster.addMember(plain, RETENTION)
  await run(cluster, 1)
  expect(await timelines()).toHaveLength(2)
  await run(cluster, RETENTION)
  expect(filesOf(other.first)).toEqual(before)
  expect(await timelines()).toHaveLength(2)
})

test('a removed member that keeps saving backups stays a separate timeline', async () => {
  const { world, run, start, timelines } = setup()
  const { cluster, first } = await start(1)
  await replace(cluster, first)
  await run(cluster, 1)
  // An idle member saves the same state under a later time.
  const [before, later] = [timeText(world.nowMs - 1000), timeText(world.nowMs + 1000)]
  for (const name of readdirSync(world.backupDir).filter((one) => one.includes(before)))
    copyFileSync(join(world.backupDir, name), join(world.backupDir, name.replace(before, later)))
  expect(await timelines()).toHaveLength(2)
})

test('a removed id that two data directories use joins neither to the successor', async () => {
  const { run, start, timelines } = setup()
  await start(1)
  const { cluster, first } = await start(1)
  await replace(cluster, first)
  await run(cluster, RETENTION)
  expect(await timelines()).toHaveLength(3)
})
