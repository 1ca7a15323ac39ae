// Goal: a member's work in one event-loop iteration does not grow with the WAL archive, and the
// files that it leaves out of its listings still count. Method: simulated members that write one
// archive file per entry.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { listBackups } from '../../src/backup/chains.js'
import { DirectoryTarget } from '../../src/backup/directory-target.js'
import { groupBackupFiles, logName } from '../../src/backup/file-names.js'
import { encodingFor, lossSecondsOf, SimulatedCluster } from './simulated-cluster.js'

const plain = encodingFor([])
const DAY_MS = 86_400_000
const FILES_PER_DAY = 8
const { signal } = new AbortController()

function temporaryDirectory(): string {
  const base = join(import.meta.dirname, '../../.tmp')
  mkdirSync(base, { recursive: true })
  const directory = mkdtempSync(join(base, 'large-archive-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

function createLogs(directory: string, ranges: readonly (readonly [number, number])[]): void {
  const owner = { member: 'ab1.00000001', chain: '0000000a', setMs: 0 }
  for (const [first, last] of ranges)
    writeFileSync(join(directory, logName({ ...owner, first, last })), '')
}

async function setup(retention: number) {
  const directory = temporaryDirectory()
  const backupDir = join(directory, 'backups')
  const world = { directory, backupDir, nowMs: Date.parse('2026-03-01T00:00:00Z'), serial: 0 }
  const cluster = await SimulatedCluster.start(world)
  onTestFinished(() => cluster.close())
  const addMember = () => cluster.addMember(plain, retention, DAY_MS)
  const poll = async (): Promise<void> => {
    for (const { running } of cluster.members) await running?.scheduler.poll()
  }
  /** Each day begins with a snapshot. */
  const runDays = async (days: number): Promise<void> => {
    for (let day = 0; day < days; day += 1) {
      world.nowMs += DAY_MS
      await poll()
      for (let count = 0; count < FILES_PER_DAY; count += 1) {
        await cluster.write('key', 'value')
        for (const { running } of cluster.members) await running?.archive.flush()
      }
    }
  }
  const files = () => groupBackupFiles(readdirSync(backupDir))
  const remove = (file: { readonly name: string } | undefined) =>
    rmSync(join(backupDir, file?.name ?? ''))
  return { world, cluster, member: addMember(), addMember, poll, runDays, files, remove }
}

test('a listing yields to the event loop, and keeps the boundaries of a chain', async () => {
  const directory = temporaryDirectory()
  const singles = Array.from({ length: 1500 }, (_, at) => [at + 1, at + 1] as const)
  createLogs(directory, [...singles, [700, 2000]])
  let [hasYielded, sawYield] = [false, false]
  const { files } = await listBackups(new DirectoryTarget(directory), signal, ({ first }) => {
    setImmediate(() => {
      hasYielded = true
    })
    sawYield ||= hasYielded
    return first === 500
  })
  expect(sawYield).toBe(true)
  expect(files.logs.map(({ first }) => first)).toEqual([1, 500, 700, 1498, 1499, 1500])
})

test('a start, a poll and a snapshot never process the whole archive at once', async () => {
  const { cluster, member, poll, runDays, files } = await setup(7)
  await runDays(9)
  cluster.restart(member, 2)
  // Whatever plans with the files sorts them first.
  const sort = vi.spyOn(Array.prototype, 'sort')
  onTestFinished(() => sort.mockRestore())
  await member.running?.scheduler.checkLocation()
  await poll()
  await runDays(1)
  const sorted = sort.mock.contexts as readonly (readonly { readonly kind?: string }[])[]
  const lengths = sorted.filter(([file]) => file?.kind === 'log').map(({ length }) => length)
  sort.mockRestore()
  expect(Math.max(...lengths)).toBeLessThan(2 * FILES_PER_DAY)
  expect(files().logs).toHaveLength(7 * FILES_PER_DAY)
})

test('the files after an older snapshot count again when the newest snapshot is lost', async () => {
  const { world, member, poll, runDays, files, remove } = await setup(7)
  await runDays(3)
  await poll()
  remove(files().stores.at(-1))
  world.nowMs += 1000
  await member.running?.scheduler.checkLocation()
  expect(await lossSecondsOf(member)).toBe(0)
  remove(files().logs.at(-FILES_PER_DAY - 2))
  await member.running?.scheduler.checkLocation()
  expect(await lossSecondsOf(member)).toBeGreaterThan(0)
})

test('all files of a removed member expire together', async () => {
  const { cluster, member, addMember, runDays, files } = await setup(2)
  addMember()
  await runDays(2)
  const filesLeft = () => files().logs.filter((log) => log.member === member.id).length
  await cluster.remove(member, 'requested')
  await runDays(1)
  expect(filesLeft()).toBeGreaterThanOrEqual(2 * FILES_PER_DAY)
  await runDays(1)
  expect(filesLeft()).toBe(0)
})
