// Goal: a restore gives exactly the requested state or fails, and the listing predicts which.
// Method: random histories with member deaths, gaps, restored clusters, mixed encodings, key
// rotations and denied deletions write to one directory. Files are then deleted, corrupted or
// swapped, and listings and restores are compared with a model.
// BACKUP_HISTORIES sets the number of histories.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { afterAll, expect, test } from 'vitest'
import {
  groupBackupFiles,
  type LogName,
  type PositionName,
  positionOf,
  type StoreName,
} from '../../src/backup/file-names.js'
import { openDatabase } from '../../src/cmd/etcdutl/backend/open-backend.js'
import { counterOf } from '../../src/cmd/etcdutl/backend/stored-rows.js'
import { TOMBSTONE_KEY_BYTES } from '../../src/core/mvcc/row-key.js'
import { KeyValue } from '../../src/wire/mvccpb.js'
import { Prng } from '../suites/simulation/world/prng.js'
import { testSeed } from '../support/test-seed.mjs'
import { etcdutl, type TimelineJson } from './run-etcdutl.js'
import {
  encodingFor,
  lossSecondsOf,
  SimulatedCluster,
  type SimulatedMember,
  type State,
  type World,
} from './simulated-cluster.js'

const HISTORIES = Number(process.env.BACKUP_HISTORIES ?? 6)
const STEPS = 40
const RESTORES = 5

const base = join(import.meta.dirname, '../../.tmp')
mkdirSync(base, { recursive: true })
const root = mkdtempSync(join(base, 'random-histories-'))

async function newKey(name: string) {
  const identity = await generateIdentity()
  writeFileSync(join(root, name), identity)
  const encoding = encodingFor([await identityToRecipient(identity)], true)
  return { encoding, flag: `--identity-file=${join(root, name)}` }
}
const KEYS = [await newKey('first'), await newKey('second')] as const
const ALL_KEYS = KEYS.map(({ flag }) => flag)
const [plain, compressed, encrypted] = [encodingFor([]), encodingFor([], true), KEYS[0].encoding]
afterAll(async () => {
  for (const { encoding } of KEYS) await encoding.encoder.close()
  rmSync(root, { recursive: true, force: true })
})

const pick = <Item>(random: Prng, items: readonly Item[]): Item =>
  items[random.below(items.length)] as Item

/** Each poll saves a snapshot, whether or not old ones can be deleted. */
async function poll(world: World, { id, running }: SimulatedMember): Promise<void> {
  await running?.scheduler.poll()
  const { stores } = groupBackupFiles(readdirSync(world.backupDir))
  expect(stores.findLast(({ member }) => member === id)?.timeMs).toBe(world.nowMs)
}

/** Restarts a member with another key. It may report no loss only once that key restores all. */
async function rotateKey(world: World, cluster: SimulatedCluster, member: SimulatedMember) {
  const { encoding, flag } = KEYS[member.encoding === encrypted ? 1 : 0]
  await member.running?.archive.stop()
  member.encoding = encoding
  cluster.restart(member, 2)
  await cluster.write('rotated', `v${world.serial}`)
  await member.running?.archive.flush()
  await member.running?.scheduler.checkLocation()
  expect(await lossSecondsOf(member)).toBeGreaterThan(0)
  await poll(world, member)
  await cluster.write('rotated', undefined)
  await member.running?.archive.flush()
  expect(await lossSecondsOf(member)).toBe(0)
  const prefix = join(world.backupDir, `etcd-${member.id}`)
  const { dataDir, error } = await restore(world, prefix, [], [flag])
  expect(error).toBe('')
  expect(await stateIn(dataDir)).toEqual(cluster.states.at(-1))
}

/** `faults` decides on key rotations and denied deletions. Without it there are none. */
async function runCluster(
  world: World,
  cluster: SimulatedCluster,
  random: Prng,
  faults: Prng | undefined,
): Promise<void> {
  // Each command with encrypted files starts a thread, so they are the rarest.
  const encoders = [plain, plain, plain, plain, compressed, compressed, compressed, encrypted]
  const add = () => cluster.addMember(pick(random, encoders), random.between(1, 4))
  await poll(world, add())
  for (let step = 0; step < STEPS; step += 1) {
    world.nowMs += 1
    const member = pick(random, cluster.members)
    const choice = random.below(20)
    if (faults?.below(8) === 0) member.target.deniesDeletions = !member.target.deniesDeletions
    if (faults?.below(2 * STEPS) === 0) await rotateKey(world, cluster, member)
    else if (choice < 9) {
      const value = random.below(3) === 0 ? undefined : `v${world.serial}`
      await cluster.write(`k${random.below(4)}`, value)
    } else if (member.running === undefined) {
      if (choice < 13) cluster.restart(member, random.below(2) === 0 ? 2 : cluster.lastIndex)
    } else if (choice < 14) await member.running.archive.flush()
    else if (choice < 16) await poll(world, member)
    else if (choice < 18) member.running = undefined
    else if (cluster.members.length < 3) add()
  }
  for (const { running } of cluster.members) await running?.archive.stop()
  await cluster.close()
  world.nowMs += 1
}

async function stateIn(dataDir: string): Promise<State> {
  const store = await openDatabase(join(dataDir, 'member/snap/db'))
  const keys: Record<string, string> = {}
  let revision = 1
  for await (const row of store.rows('key')) {
    const { key, value } = KeyValue.decode(row.value)
    revision = counterOf(row.key)
    if (row.key.length === TOMBSTONE_KEY_BYTES) delete keys[Buffer.from(key).toString()]
    else keys[Buffer.from(key).toString()] = Buffer.from(value).toString()
  }
  await store.close()
  return { revision, keys }
}

/** What the files of some members of a cluster contain, entry by entry. */
function modelOf(
  world: World,
  cluster: SimulatedCluster,
  ids: readonly string[],
  corrupt: ReadonlySet<string>,
) {
  const names = readdirSync(world.backupDir).filter((name) => ids.some((id) => name.includes(id)))
  const snapshotsIn = (some: readonly string[]) => {
    const { positions, stores } = groupBackupFiles(some)
    return positions
      .filter((one) =>
        stores.some(({ member, timeMs }) => member === one.member && timeMs === one.timeMs),
      )
      .sort((a, b) => a.index - b.index)
  }
  const intact = names.filter((name) => !corrupt.has(name))
  const snapshots = snapshotsIn(intact)
  const archivedMs = new Map<number, number>()
  for (const { member, first, last } of groupBackupFiles(intact).logs) {
    const appliedMs = cluster.members.find(({ id }) => id === member)?.appliedMs
    for (let index = first; index <= last; index += 1)
      archivedMs.set(
        index,
        Math.min(archivedMs.get(index) ?? Infinity, appliedMs?.get(index) ?? Number.NaN),
      )
  }
  const ranges: [first: number, last: number][] = []
  for (let index = 0; index <= cluster.lastIndex; index += 1) {
    const open = ranges.at(-1)
    if (open?.[1] === index - 1 && archivedMs.has(index)) open[1] = index
    else if (snapshots.some((one) => one.index === index)) ranges.push([index, index])
  }
  const newest = Math.max(
    ...groupBackupFiles(names).logs.map(({ last }) => last),
    ...snapshotsIn(names).map(({ index }) => index),
  )
  return { snapshots, archivedMs, ranges, newest }
}

type Model = ReturnType<typeof modelOf>

/** The flags of a restore, the entry that it must end at if any, and whether it must succeed. */
interface Expectation {
  readonly flags: readonly string[]
  readonly index: number | undefined
  readonly isComplete: boolean
}

function atNewest({ ranges, newest }: Model): Expectation {
  const index = ranges.at(-1)?.[1]
  return { flags: [], index, isComplete: index === newest }
}

function atRevision({ ranges }: Model, states: readonly State[], revision: number): Expectation {
  const revisionAt = (index: number): number => states[index]?.revision ?? 0
  const flags = ['--to-revision', `${revision}`]
  // Nothing is compacted, so the oldest snapshot also has all earlier revisions.
  const [, last] = ranges.findLast(([first]) => revisionAt(first) <= revision) ?? ranges[0] ?? []
  if (last === undefined || revisionAt(last) < revision)
    return { flags, index: last, isComplete: false }
  return {
    flags,
    index: states.findIndex((state) => state.revision === revision),
    isComplete: true,
  }
}

function atTime({ snapshots, archivedMs, newest }: Model, timeMs: number): Expectation {
  const flags = ['--to-time', new Date(timeMs).toISOString()]
  const snapshot = snapshots.findLast((one) => one.timeMs <= timeMs)
  if (snapshot === undefined) return { flags, index: undefined, isComplete: false }
  let { index, timeMs: reachedMs } = snapshot
  while ((archivedMs.get(index + 1) ?? Infinity) <= timeMs) {
    index += 1
    reachedMs = Math.max(reachedMs, archivedMs.get(index) ?? 0)
  }
  return {
    flags,
    index,
    isComplete: archivedMs.has(index + 1) || index === newest || reachedMs === timeMs,
  }
}

async function restore(world: World, path: string, flags: readonly string[], keys = ALL_KEYS) {
  world.serial += 1
  const dataDir = join(world.directory, `restored-${world.serial}`)
  const words = [path, '--data-dir', dataDir, '--bump-revision=0', ...keys, ...flags]
  return { dataDir, ...(await etcdutl('snapshot', 'restore', ...words)) }
}

async function checkRestore(
  world: World,
  path: string,
  states: readonly State[],
  expected: Expectation,
) {
  const { flags, index, isComplete } = expected
  const label = `${path} ${flags.join(' ')}`
  if (!isComplete) {
    const { code, error, dataDir } = await restore(world, path, flags)
    expect([code, existsSync(dataDir)], label).toEqual([1, false])
    if (index === undefined) return
    expect(error, label).toContain(`the backups end at revision ${states[index]?.revision} of`)
  }
  const { error, dataDir } = await restore(
    world,
    path,
    isComplete ? flags : [...flags, '--accept-data-loss'],
  )
  expect(error, label).toBe('')
  expect(await stateIn(dataDir), label).toEqual(states[index ?? 0])
}

async function timelinesIn({ backupDir }: World): Promise<readonly TimelineJson[]> {
  const { out, error } = await etcdutl('snapshot', 'list', backupDir, '-w', 'json', ...ALL_KEYS)
  expect(error).toBe('')
  return (JSON.parse(out) as { readonly timelines: readonly TimelineJson[] }).timelines
}

/** Members whose intact archives overlap must be in one timeline. */
function expectCombined(
  world: World,
  cluster: SimulatedCluster,
  ids: readonly string[],
  corrupt: ReadonlySet<string>,
) {
  const { archivedMs } = modelOf(world, cluster, ids, corrupt)
  const others = cluster.members.map(({ id }) => id).filter((id) => !ids.includes(id))
  const shared = [...modelOf(world, cluster, others, corrupt).archivedMs.keys()]
  expect(shared.filter((index) => archivedMs.has(index))).toEqual([])
}

/** Runs up to three clusters, each restored from the backups of the one before. */
async function runClusters(
  world: World,
  random: Prng,
  faults: Prng | undefined,
): Promise<readonly SimulatedCluster[]> {
  const clusters: SimulatedCluster[] = []
  let from: Parameters<typeof SimulatedCluster.start>[1]
  for (let left = pick(random, [1, 1, 2, 3]); ; left -= 1) {
    const cluster = await SimulatedCluster.start(world, from)
    await runCluster(world, cluster, random, faults)
    clusters.push(cluster)
    if (left === 1) return clusters
    const prefix = join(world.backupDir, `etcd-${cluster.members[0]?.id}`)
    const { dataDir, error } = await restore(world, prefix, ['--accept-data-loss'])
    expect(error).toBe('')
    from = { path: join(dataDir, 'member/snap/db'), state: await stateIn(dataDir) }
    expect(cluster.states).toContainEqual(from.state)
  }
}

/** Deletes or truncates some files, and returns the truncated ones. */
function damage({ backupDir }: World, random: Prng): ReadonlySet<string> {
  const { logs, stores } = groupBackupFiles(readdirSync(backupDir))
  // Names contain random ids, so their order differs between runs.
  const ordered = [...logs, ...stores].toSorted((a, b) => a.member.localeCompare(b.member))
  const corrupt = new Set<string>()
  const mode = random.below(3)
  for (const { name } of ordered.filter(() => mode > 0 && random.below(6) === 0)) {
    if (mode === 1) rmSync(join(backupDir, name))
    else {
      truncateSync(join(backupDir, name), random.below(50))
      corrupt.add(name)
    }
  }
  return corrupt
}

/** Swaps two snapshots, two positions or two WAL archive files, and returns their names. */
function swapFiles({ backupDir }: World, random: Prng): ReadonlySet<string> {
  const files = groupBackupFiles(readdirSync(backupDir))
  const candidates = pick<readonly (StoreName | PositionName | LogName)[]>(random, [
    files.stores,
    files.stores,
    files.positions,
    files.logs,
  ])
    .flatMap((file) => {
      const position = file.kind === 'store' ? positionOf(file.name, files) : file
      if (position === undefined) return []
      return { ...file, index: position.kind === 'log' ? position.last : position.index }
    })
    .sort((a, b) => a.index - b.index || a.member.localeCompare(b.member))
  // Every restore of the newest state reads the newest file.
  const one = random.below(2) === 0 ? candidates.at(-1) : pick(random, candidates)
  const others = candidates.filter(({ index }) => index !== one?.index)
  if (one === undefined || others.length === 0) return new Set()
  const other = pick(random, others)
  const move = (from: string, to: string) => renameSync(join(backupDir, from), join(backupDir, to))
  move(one.name, 'swap')
  move(other.name, one.name)
  move('swap', other.name)
  return new Set([one.name, other.name])
}

/** In this history, the last range is a corrupt snapshot without archived entries. */
const REGRESSION_SEED = 196277718
const seeds = [REGRESSION_SEED, ...Array.from({ length: HISTORIES }, (_, at) => testSeed() + at)]

test.each(seeds)('listings and restores agree with the model (seed %i)', async (seed) => {
  const random = new Prng(seed)
  const directory = mkdtempSync(join(root, 'history-'))
  const startMs = Date.parse('2020-03-01T00:00:00Z')
  const world = { directory, backupDir: join(directory, 'backups'), nowMs: startMs, serial: 0 }
  const faults = seed === REGRESSION_SEED ? undefined : new Prng(seed + 1)
  const clusters = await runClusters(world, random, faults)
  const corrupt = faults?.below(3) === 0 ? swapFiles(world, faults) : damage(world, random)
  const timelines = await timelinesIn(world)
  const current = timelines.filter(({ state }) => state === 'current')
  const checked = current.map(({ path, members, ranges }) => {
    const cluster = clusters.find((one) =>
      members.every((id) => one.members.some((member) => member.id === id)),
    )
    if (cluster === undefined) throw new Error(`${path} mixes clusters`)
    expectCombined(world, cluster, members, corrupt)
    const model = modelOf(world, cluster, members, corrupt)
    const pointAt = (index: number) => ({ index, revision: cluster.states[index]?.revision })
    const expected = model.ranges.map(([from, to]) => ({ from: pointAt(from), to: pointAt(to) }))
    // A listing reads only the files after the last snapshot of each range.
    if (corrupt.size === 0) expect(ranges).toMatchObject(expected)
    else
      expect(ranges.slice(-1).map(({ to }) => to)).toMatchObject(
        expected.slice(-1).map(({ to }) => to),
      )
    return { path, ranges, model, states: cluster.states }
  })
  if (current.length > 1)
    expect((await restore(world, world.backupDir, [])).error).toContain('specify one of them')
  for (const [at, { path, ranges, model, states }] of checked.entries()) {
    const newest = atNewest(model)
    await checkRestore(world, timelines.length === 1 ? world.backupDir : path, states, newest)
    const edges = ranges.flatMap(({ from, to }) => [from, to])
    const times = edges.map(({ time }) => Date.parse(time))
    if (corrupt.size === 0)
      for (const timeMs of times) expect(atTime(model, timeMs).isComplete).toBe(true)
    for (let count = at; count < RESTORES && times.length > 0; count += checked.length) {
      const revision = random.between(states[2]?.revision ?? 0, (states.at(-1)?.revision ?? 0) + 1)
      const timeMs = pick(random, times) + pick(random, [0, 0, -1, 1, random.between(-9, 9)])
      const expected =
        random.below(2) === 0 ? atTime(model, timeMs) : atRevision(model, states, revision)
      await checkRestore(world, path, states, expected)
    }
  }
  rmSync(directory, { recursive: true })
})
