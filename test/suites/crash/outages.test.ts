// Goal: for default clientv3 programs with all members as endpoints, an outage costs no more than
// an election. Method: `go-client outages` writes, watches, renews leases and locks while members
// are killed, frozen for 20 s, partitioned, and given a full disk. Calls in flight may fail, but
// acknowledged writes survive, each revision is watched once, no lease expires, and no lock has two
// owners. INTEROP_LONG=true runs all outages for ten minutes instead of one; OUTAGE_MINUTES sets
// the duration, and OUTAGES selects by function name. .tmp/outages.txt records events, failed calls
// and memory use.
import { spawn } from 'node:child_process'
import { appendFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { IS_LONG } from '../interop/support/long-run.js'
import { type MemberProcess, onPath, ROOT } from '../interop/support/member-process.js'
import { describeWith } from '../interop/support/requirements.js'
import { pause, until } from '../interop/support/until.js'
import { Arena } from './arena.js'

const MINUTES = Number(process.env.OUTAGE_MINUTES ?? (IS_LONG ? 10 : 1))
const NOTES = join(ROOT, '.tmp', 'outages.txt')
const FLAGS = ['--auto-compaction-mode', 'periodic', '--auto-compaction-retention', '1m']
const BETWEEN_MS = 8000
const DOWN_MS = 3000
const FROZEN_MS = IS_LONG ? 20_000 : 5000
const CUT_MS = 8000
/** The last outage is over by then. */
const QUIET_END_MS = 30_000

function note(text: string): void {
  appendFileSync(NOTES, `${new Date().toISOString().slice(11, 23)} ${text.trim()}\n`)
}

async function kill(_arena: Arena, member: MemberProcess): Promise<void> {
  await member.kill()
  await pause(DOWN_MS)
  member.start()
}

async function freeze(_arena: Arena, member: MemberProcess): Promise<void> {
  member.signal('SIGSTOP')
  await pause(FROZEN_MS)
  member.signal('SIGCONT')
}

async function cut({ cluster, proxy }: Arena, { name }: MemberProcess): Promise<void> {
  for (const other of cluster.members) {
    if (other.name === name) continue
    proxy.set(name, other.name, { kind: 'cut' })
    proxy.set(other.name, name, { kind: 'cut' })
  }
  await pause(CUT_MS)
  proxy.heal()
}

/** The member with a file system of its own, leader or follower. */
async function fill({ members: [member], smallDisk }: Arena): Promise<void> {
  if (member === undefined || smallDisk === undefined) return
  const free = smallDisk.fill()
  await Promise.race([member.ended(), pause(CUT_MS)])
  free()
  if (!member.isRunning) member.start()
}

type Outage = (arena: Arena, member: MemberProcess) => Promise<void>
type Target = 'leader' | 'follower'
const ALL: readonly (readonly [whom: Target, outage: Outage])[] = [
  ['leader', kill],
  ['leader', freeze],
  ['follower', fill],
  ['follower', kill],
  ['follower', freeze],
  ['leader', cut],
]
const NAMES = process.env.OUTAGES?.split(',')
const OUTAGES = ALL.filter(([, { name }]) => NAMES?.includes(name) ?? true)

const memoryOf = ({ name, pid }: MemberProcess): string => {
  if (pid === undefined) return `${name} is down`
  const kilobytes = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]
  return `${name} ${Math.round(Number(kilobytes) / 1024)} MB`
}

describeWith(['daemon', 'etcdctl', 'go-client'], 'clientv3 during outages', () => {
  let arena: Arena
  beforeAll(async () => {
    const programs = ['ours', 'ours', 'ours']
    arena = new Arena({ name: 'outages', programs, flags: FLAGS, hasSmallDisk: true })
    await arena.start()
    await arena.cluster.versioned()
  }, 120_000)
  afterAll(() => arena?.destroy(), 60_000)

  async function disturb(turn: number): Promise<void> {
    const { cluster } = arena
    const [whom, outage] = OUTAGES[turn % OUTAGES.length] ?? ['leader', kill]
    const leader = await cluster.leader()
    const follower = cluster.members.find((one) => one !== leader)
    const member = whom === 'leader' || follower === undefined ? leader : follower
    note(cluster.members.map(memoryOf).join(', '))
    note(`${outage.name} ${member.name}, ${whom}`)
    await outage(arena, member)
    note('over')
    await cluster.healthy(60_000)
  }

  test(
    'loses no acknowledged write, event, lease or lock',
    async () => {
      rmSync(NOTES, { force: true })
      const { members } = arena.cluster
      const hosts = members.map(({ clientUrl }) => new URL(clientUrl).host).join(',')
      const flags = [`-for=${MINUTES}m`, '-workers=8', '-pause=30ms']
      const client = spawn(onPath('go-client'), [...flags, hosts, 'outages'])
      let printed = ''
      client.stdout.on('data', (bytes) => {
        printed += bytes
        note(String(bytes))
      })
      client.stderr.on('data', (bytes) => note(`  ${String(bytes)}`))
      const ended = new Promise((resolve) => client.once('exit', resolve))
      await until('the client is ready', () => printed.startsWith('ready'), 60_000)
      const endMs = Date.now() + MINUTES * 60_000 - QUIET_END_MS
      for (let turn = 0; Date.now() < endMs && client.exitCode === null; turn += 1) {
        await pause(BETWEEN_MS)
        await disturb(turn)
      }
      await ended
      note(members.map(memoryOf).join(', '))
      expect(printed).toMatch(/^ok outages: /m)
      expect((await arena.cluster.hashes()).size).toBe(1)
    },
    (MINUTES + 5) * 60_000,
  )
})
