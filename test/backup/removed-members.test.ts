// Goal: the backups of a removed member stay in the cluster's timeline until they expire, and files
// of another cluster or a living member are never deleted. Method: simulated clusters with equal
// member ids write to one directory.
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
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

test('a restore to a revision between two members names the snapshot that has it', async () => {
  const { world, run, start } = setup()
  const { cluster, first } = await start(2)
  const successor = await replace(cluster, first)
  await cluster.write('key', 'between')
  await run(cluster, 1)
  const flags = ['--to-revision', '5', '--data-dir', join(world.directory, 'restored')]
  const restore = (path: string) => etcdutl('snapshot', 'restore', path, ...flags)
  const { log } = await restore(join(world.backupDir, `etcd-${successor.id}`))
  const [, snapshot = ''] = /restore (.+\.db) with/.exec(log.split('compacted').at(-1) ?? '') ?? []
  expect(snapshot, log).toContain(successor.id)
  expect((await restore(snapshot)).code).toBe(0)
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
