// Goal: a member that has lost its data catches up, and cannot help to lose an acknowledged write.
// Method: members in this process, of which one restarts on an empty directory under its old id.
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Etcd, EtcdOptions } from '../../../src/server/etcd.js'
import { base64, call, Members } from '../../suites/crash/corruption/members.js'

const NAMES = ['a', 'b', 'c']
const KEY = { key: base64('k') }
const WAITING = 'does not vote until a leader has updated it'

let root: string
let members: Members

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'lost-data-'))
  members = new Members(root)
})
afterEach(async () => {
  await members.stopAll()
  rmSync(root, { recursive: true, force: true })
})

const start = (name: string, options: EtcdOptions = {}): Promise<Etcd> =>
  members.start(name, { initialCluster: members.cluster(NAMES), electionTimeout: 1000, ...options })
const wipe = (name: string): void => rmSync(members.dataDir(name), { recursive: true })
const isMarked = (name: string): boolean =>
  existsSync(join(members.dataDir(name), 'member', 'lost-data'))
const warningCount = (): number => members.logged.filter((line) => line.includes(WAITING)).length

/** A linearizable read, which fails during a change of leader. */
const expectKey = (member: Etcd) =>
  expect.poll(() => call(member, 'kv/range', KEY)).toMatchObject({ count: '1' })

async function isLeader(member: Etcd): Promise<boolean> {
  const { header, leader } = await call(member, 'maintenance/status')
  return header.member_id === leader
}

test('a wiped follower catches up although its leader remembers its acknowledgements', async () => {
  const running = await Promise.all(NAMES.map((name) => start(name)))
  const at = (await Promise.all(running.map(isLeader))).indexOf(false)
  const [name, follower] = [NAMES[at] as string, running[at] as Etcd]
  await call(follower, 'kv/put', KEY)
  await follower.stop()
  wipe(name)
  await expectKey(await start(name, { initialClusterState: 'existing' }))
  expect(isMarked(name)).toBe(false)
})

test('an initial member that bootstraps again waits for the write that a lagging member lacks', async () => {
  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
  await call(b, 'kv/range', KEY)
  await b.stop()
  await expect.poll(() => call(a, 'kv/put', KEY)).toBeDefined()
  await Promise.all([a.stop(), c.stop()])
  wipe('c')
  const empty = start('c')
  await expect.poll(() => existsSync(join(members.dataDir('c'), 'member', 'wal'))).toBe(true)
  const lagging = start('b')
  await expect.poll(warningCount).toBe(1)
  expect(isMarked('c')).toBe(true)
  for (const member of await Promise.all([start('a'), lagging, empty])) await expectKey(member)
  expect(isMarked('c')).toBe(false)
})

test('an initial member that starts late gives the vote that a quorum needs', async () => {
  const [a, b] = await Promise.all([start('a'), start('b')])
  await call(a, 'kv/put', KEY)
  await Promise.all([a.stop(), b.stop()])
  const late = start('c')
  await expect.poll(() => existsSync(join(members.dataDir('c'), 'member', 'wal'))).toBe(true)
  for (const member of await Promise.all([start('a'), late])) await expectKey(member)
  expect(warningCount()).toBe(0)
})
