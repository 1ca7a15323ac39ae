// Goal: a full disk needs no operator and loses no write. Method: real members on small tmpfs mounts, which their own
// data or a ballast file fills while clients write. Skipped without the permission to mount.

import { existsSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, type TestContext, test } from 'vitest'
import { Cluster } from '../interop/support/cluster.js'
import { TIMEOUT_FLAGS } from '../interop/support/etcdctl.js'
import { type MemberOptions, type MemberProcess, ROOT } from '../interop/support/member-process.js'
import { pause, until } from '../interop/support/until.js'
import { SmallDisk } from './small-disk.js'

const MIB = 1024 ** 2
const DISK_BYTES = 120 * MIB
const INODES = 500
const RESERVE_BYTES = DISK_BYTES / 40
const NO_SPACE = 'etcdserver: mvcc: database space exceeded'
const WAIT_MS = 120_000
const CATCH_UP_ENTRIES = 50
/** The one write that cannot wait: the disk filled up between the check and LevelDB's write. */
const LEVELDB_FAILED = /IO error: \S+: No space left on device/

const disks = new Map<string, SmallDisk>()
const acknowledged = new Set<string>()
let cluster: Cluster
let isLoaded = false
let load: Promise<unknown> = Promise.resolve()

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const prefix = (name: string) => ({ key: base64(`${name}/`), range_end: base64(`${name}0`) })

interface Reply {
  readonly error?: string
  readonly header?: { readonly revision: string }
  readonly kvs?: readonly { readonly key: string }[]
}

async function post({ clientUrl }: MemberProcess, path: string, body: object): Promise<Reply> {
  const request = { method: 'POST', body: JSON.stringify(body) }
  return (await (await fetch(`${clientUrl}/v3/kv/${path}`, request)).json()) as Reply
}

const put = (member: MemberProcess, key: string, bytes = 2000): Promise<Reply> =>
  post(member, 'put', { key: base64(key), value: base64('v'.repeat(bytes)) })

const get = async ({ clientUrl }: MemberProcess, path: string): Promise<string> =>
  (await fetch(`${clientUrl}${path}`)).text()

/** Waits for a condition, and fails if a member exits for a reason that it could have avoided. */
async function untilWithoutExit(
  what: string,
  isTrue: () => boolean | Promise<boolean>,
): Promise<void> {
  let exited: MemberProcess | undefined
  const check = (): boolean | Promise<boolean> => {
    exited = cluster.members.find(({ isRunning, isWanted }) => isWanted && !isRunning)
    if (exited === undefined) return isTrue()
    if (!LEVELDB_FAILED.test(exited.log(2000))) return true
    exited.start()
    return false
  }
  await until(what, check, WAIT_MS)
  expect(exited?.log(4000)).toBeUndefined()
}

const hasMetric = (member: MemberProcess, line: string): Promise<void> =>
  untilWithoutExit(line, async () => (await get(member, '/metrics')).includes(`\n${line}\n`))

const rejectsPuts = (member: MemberProcess): Promise<void> =>
  untilWithoutExit('puts are rejected', async () => (await put(member, 'probe')).error === NO_SPACE)

async function acceptsPuts(count: number): Promise<void> {
  const wanted = acknowledged.size + count
  await untilWithoutExit(`${count} more puts`, () => acknowledged.size >= wanted)
}

const hasReserve = ({ dataDir }: MemberProcess): Promise<void> =>
  untilWithoutExit(
    'a reserve',
    () => statSync(join(dataDir, 'member/reserve')).size >= RESERVE_BYTES,
  )

/** Pauses the member meanwhile, or the ballast could also take the reserve that the member releases. */
function fill(member: MemberProcess): () => void {
  const { isRunning, name } = member
  if (isRunning) member.signal('SIGSTOP')
  const free = (disks.get(name) as SmallDisk).fill()
  if (isRunning) member.signal('SIGCONT')
  return free
}

/** Afterwards no merge is left that could free more space. */
const defragment = (): Promise<void> =>
  untilWithoutExit(
    'a defragmentation',
    async () => (await cluster.tryCtl([...TIMEOUT_FLAGS, 'defrag'])).code === 0,
  )

async function start(
  context: TestContext,
  count: number,
  mount = (path: string) => SmallDisk.mountInMemory(path, DISK_BYTES, INODES),
): Promise<readonly MemberProcess[]> {
  const adapt = async (options: MemberOptions): Promise<MemberOptions> => {
    const disk = mount(join(options.directory, 'data'))
    if (disk === undefined) return context.skip('cannot mount a file system')
    disks.set(options.name, disk)
    return { ...options, environment: { ETCD_TEST_SEGMENT_BYTES: String(4 * MIB) } }
  }
  const flags = ['--enable-v2', '--snapshot-catchup-entries', String(CATCH_UP_ENTRIES)]
  cluster = new Cluster({ name: 'full-disk', flags, adapt })
  await cluster.startAll(Array(count).fill('ours'))
  await cluster.healthy()
  for (const member of cluster.members) await hasReserve(member)
  return cluster.members
}

/** Two clients for each member, which ignore errors. */
function startLoad(): void {
  isLoaded = true
  const write = async (member: MemberProcess, client: number): Promise<void> => {
    for (let count = 0; isLoaded; count++) {
      const key = `load/${client}/${count}`
      const reply = await put(member, key, 200).catch(() => undefined)
      if (reply?.header !== undefined) acknowledged.add(key)
      await pause(reply?.header === undefined ? 50 : 10)
    }
  }
  load = Promise.all([...cluster.members, ...cluster.members].map(write))
}

async function expectNoLoss(): Promise<void> {
  await acceptsPuts(10)
  isLoaded = false
  await load
  await cluster.healthy()
  for (const member of cluster.members) {
    const { kvs = [] } = await post(member, 'range', { ...prefix('load'), keys_only: true })
    const stored = new Set(kvs.map(({ key }) => key))
    expect([...acknowledged].filter((key) => !stored.has(base64(key)))).toEqual([])
  }
  expect((await cluster.hashes()).size).toBe(1)
  expect(await cluster.ctl(['alarm', 'list'])).toBe('')
}

/** Deletes in a transaction, as Kubernetes does, and compacts. A follower may need a snapshot, so it uses the leader. */
async function discard(name: string): Promise<void> {
  await untilWithoutExit('a deletion and a compaction', async () => {
    const member = await cluster.leader()
    const { header } = await post(member, 'txn', {
      success: [{ requestDeleteRange: prefix(name) }],
    })
    if (header === undefined) return false
    const { error = '' } = await post(member, 'compaction', { revision: header.revision })
    return error === '' || error.includes('has been compacted')
  })
}

afterEach(async ({ task }) => {
  isLoaded = false
  if (task.result?.state === 'fail') process.stderr.write(cluster.logs(8000))
  for (const member of cluster.members) await member.kill()
  await load
  for (const disk of disks.values()) disk.unmount()
  disks.clear()
  acknowledged.clear()
  await cluster.destroy()
})

test('a single member rejects growth on a full disk, and resumes', async (context) => {
  const [member] = (await start(context, 1)) as [MemberProcess]
  startLoad()

  // Its own data fills the disk. Every segment keeps live rows, so only merges can free space.
  const flood = async (name: string, client: number): Promise<string> => {
    for (let count = 0; ; count++) {
      const { error } = await put(member, `${name}/${client}/${count}`, MIB / 4)
      if (error !== undefined && !error.includes('timed out')) return error
    }
  }
  const errors = await Promise.all(['old', 'old', 'old', 'old', 'old', 'kept'].map(flood))
  expect(new Set(errors)).toEqual(new Set([NO_SPACE]))
  await discard('old')
  await hasMetric(member, 'etcd_disk_space_low 0')
  await acceptsPuts(10)
  await defragment()

  // Another program fills the disk while the member is down, after it was killed in a merge.
  await hasReserve(member)
  await member.kill()
  const unfinished = join(member.dataDir, 'member/leveldb/segments/00009999.seg')
  writeFileSync(unfinished, new Uint8Array(MIB))
  let free = fill(member)
  member.start()
  await rejectsPuts(member)
  expect(existsSync(unfinished)).toBe(false)
  expect((await post(member, 'range', prefix('load'))).kvs?.length).toBeGreaterThan(0)
  const v2 = await fetch(`${member.clientUrl}/v2/keys/a?value=1`, { method: 'PUT' })
  expect(await v2.text()).toContain(NO_SPACE)
  await untilWithoutExit('doctor reports the disk', async () => {
    const { stdout } = await cluster.tryCtl([...TIMEOUT_FLAGS, 'doctor'], {
      program: join(ROOT, 'bin/etcdctl'),
    })
    return stdout.includes('Its disk is nearly full') && stdout.includes('Puts are rejected')
  })
  free()
  await acceptsPuts(10)

  // It fills the disk under load. The reserve is enough to delete and compact.
  await hasReserve(member)
  free = fill(member)
  await rejectsPuts(member)
  await discard('kept')
  await defragment()
  await untilWithoutExit('the compaction frees space', async () => {
    const [, bytes] = /^etcd_disk_free_bytes (.*)$/m.exec(await get(member, '/metrics')) ?? []
    return Number(bytes) > RESERVE_BYTES
  })

  // It takes the reserve's space too, so the next start has to wait.
  await member.stop()
  writeFileSync(join(member.dataDir, 'member/reserve'), '')
  fill(member)
  const logged = member.log().length
  member.start()
  await untilWithoutExit('the start waits', () =>
    member.log().slice(logged).includes('waiting for free space'),
  )
  free()
  await expectNoLoss()
})

test('a member treats a disk without free inodes as full, also at its start', async (context) => {
  const [member] = (await start(context, 1)) as [MemberProcess]
  const disk = disks.get(member.name) as SmallDisk
  // Before the first put, so that the first segment file is still to be created.
  let free = disk.exhaustInodes()
  startLoad()
  await rejectsPuts(member)
  free()
  await acceptsPuts(10)
  await member.kill()
  free = disk.exhaustInodes()
  const logged = member.log().length
  member.start()
  await untilWithoutExit('the start waits', () =>
    member.log().slice(logged).includes('free inodes'),
  )
  free()
  await expectNoLoss()
})

test('root starts and writes on the blocks that ext4 reserves for it', async (context) => {
  const [member] = (await start(context, 1, (path) => SmallDisk.mount(path, 30))) as [MemberProcess]
  await member.kill()
  disks.get(member.name)?.fillUnreserved()
  member.start()
  startLoad()
  await expectNoLoss()
  expect(member.log()).not.toContain('nearly full')
})

test('a cluster keeps writing while the disk of a follower or of the leader is full', async (context) => {
  const members = await start(context, 3)
  startLoad()
  const isFull = 'etcd_server_unhealthy{reason="disk_full"} 1'

  // The follower falls so far behind that it needs a snapshot.
  let leader = await cluster.leader()
  const follower = members.find((one) => one !== leader) as MemberProcess
  for (const key of ['large/0', 'large/1', 'large/2', 'large/3'])
    await untilWithoutExit(key, async () => (await put(leader, key, MIB)).error === undefined)
  let free = fill(follower)
  await hasMetric(follower, isFull)
  expect(await get(follower, '/readyz')).toContain('disk_full')
  await untilWithoutExit('the snapshot is held back', () =>
    follower.log().includes('not enough disk space for a snapshot'),
  )
  await acceptsPuts(20)
  free()
  await hasMetric(follower, 'etcd_disk_space_low 0')
  await untilWithoutExit(
    'the follower serves',
    async () => (await put(follower, 'a')).error === undefined,
  )

  // The leader hands over, and is then restarted on its full disk.
  leader = await cluster.leader()
  free = fill(leader)
  await hasMetric(leader, 'etcd_server_is_leader 0')
  await hasMetric(leader, isFull)
  await acceptsPuts(20)
  await leader.kill()
  leader.start()
  await acceptsPuts(20)
  free()
  await untilWithoutExit(
    'the old leader serves',
    async () => (await put(leader, 'a')).error === undefined,
  )

  // With all disks full, every member rejects puts, and deletions still work.
  for (const member of members) await hasReserve(member)
  const frees = members.map(fill)
  for (const member of members) await rejectsPuts(member)
  await discard('large')
  for (const each of frees) each()
  await expectNoLoss()
})
