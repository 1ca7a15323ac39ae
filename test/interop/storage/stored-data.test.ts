// Goal: every later version opens an earlier version's data completely. Method:
// test/golden/stored-data has data directories of each format, after a clean stop and after a kill,
// with what clients read from them; the current server must give the same responses on a copy. Add
// directories for a new format or new kinds of data with: UPDATE_GOLDEN=1 STORE_FORMAT=2 npx vitest
// run --project interop test/interop/storage/stored-data (INTEROP_OURS names the program of another
// version).
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { packDirectory, unpackDirectory } from '../support/directory-archive.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { askV2, enableV2Auth, setV2, treeOf, usersOf } from '../support/scenarios/v2-content.js'
import { untilReady } from '../support/until.js'

const golden = join(ROOT, 'test/golden/stored-data')
const LEASE = '1234abcd'
/** The compacted revision; reads below it are rejected. */
const COMPACTED = 20
/** Small segments, so that a directory has sealed ones with deleted rows. */
const environment = { ETCD_TEST_SEGMENT_BYTES: '500' }

async function startMember(
  directory: string,
  flags: readonly string[] = [],
): Promise<MemberProcess> {
  const url = async () => `http://127.0.0.1:${await freePort()}`
  const [clientUrl, peerUrl] = [await url(), await url()]
  const options = { kind: 'ours', name: 'keeper', directory, clientUrl, peerUrl } as const
  const first = [...flags, '--initial-cluster', `keeper=${peerUrl}`]
  const member = new MemberProcess({ ...options, flags: first, environment })
  member.start()
  await untilReady('the member serves', async () => {
    if (!member.isRunning) throw new Error(`it ended: ${member.log(3000)}`)
    return (await fetch(`${clientUrl}/health`)).ok
  })
  return member
}

const ctl = (member: MemberProcess, ...args: readonly string[]): Promise<string> =>
  mustEtcdctl({ endpoints: [member.clientUrl], args })

/** The credentials for v3 authentication, which 0.1.0 did not have. */
const AS_ROOT = ['--user', 'root:root']

/** A learner that never starts, and users of the v3 API, of whom one may read some keys. */
async function addLearnerAndUsers(member: MemberProcess): Promise<void> {
  await ctl(member, 'member', 'add', 'learner', '--learner', '--peer-urls=http://127.0.0.1:1')
  await ctl(member, 'role', 'add', 'reader')
  await ctl(member, 'role', 'grant-permission', 'reader', 'read', '/keys/', '--prefix')
  for (const user of ['root', 'ann']) await ctl(member, 'user', 'add', `${user}:${user}`)
  await ctl(member, 'user', 'grant-role', 'ann', 'reader')
  await ctl(member, 'user', 'grant-role', 'root', 'root')
  await ctl(member, 'auth', 'enable')
}

/** Checks ann's permissions, and that anonymous requests are rejected. */
async function rightsOf(member: MemberProcess): Promise<unknown> {
  const tell = (...args: readonly string[]) =>
    ctl(member, ...args).catch((error) => /etcdserver: [\w ]+/.exec(String(error))?.[0])
  const ann = ['--user', 'ann:ann']
  return {
    users: await tell('user', 'list', ...AS_ROOT),
    role: await tell('role', 'get', 'reader', ...AS_ROOT),
    'ann reads': await tell('get', '/keys/k1', ...ann),
    'ann writes': await tell('put', '/keys/k1', 'no', ...ann),
    'ann with a wrong password': await tell('get', '/keys/k1', '--user', 'ann:wrong'),
    'no one': await tell('get', '/keys/k1'),
  }
}

/** Keys with history, a compaction, a lease, v2 keys and users; more than one snapshot of the log. */
async function fill(member: MemberProcess): Promise<void> {
  const put = (key: string, value: string, ...rest: string[]) =>
    ctl(member, 'put', key, value, ...rest)
  for (let at = 0; at < 30; at += 1) await put(`/keys/k${at % 7}`, `value ${at}`)
  await ctl(member, 'del', '/keys/k3')
  await ctl(member, 'compact', String(COMPACTED))
  const granted = await ctl(member, 'lease', 'grant', '86400')
  const lease = /lease ([0-9a-f]+) granted/.exec(granted)?.[1] ?? ''
  writeFileSync(join(member.options.directory, 'lease'), lease)
  await put('/leased', 'kept for a day', `--lease=${lease}`)
  await put('binary', '\u0001 ünï 😀')
  for (let at = 0; at < 12; at += 1) await setV2(member, `many/k${at}`, { value: `value ${at}` })
  await setV2(member, 'dir/sub/deep', { value: '<&> "ünï" 😀' })
  await askV2(member, '/v2/keys/many/k3', { method: 'DELETE' })
  await enableV2Auth(member)
}

type Listed = Readonly<{ ID: number; name?: string; isLearner?: boolean }>

/** What clients read, without what differs from run to run. */
async function contentOf(
  member: MemberProcess,
  lease: string,
  hasUsers: boolean,
): Promise<Record<string, unknown>> {
  const read = (...args: readonly string[]) => ctl(member, ...args, ...(hasUsers ? AS_ROOT : []))
  const tidy = (text: string): string => text.replaceAll(lease, LEASE)
  const hashOf = async (revision: number): Promise<unknown> => {
    const [row] = JSON.parse(await read('endpoint', 'hashkv', `--rev=${revision}`, '-w', 'json'))
    return row.HashKV.hash
  }
  const kvs = async (...args: readonly string[]): Promise<unknown> =>
    JSON.parse(await read('get', '', '--prefix', '-w', 'json', ...args)).kvs
  const refusal = await read('get', '/keys/k1', `--rev=${COMPACTED - 1}`).catch(String)
  const members = JSON.parse(await read('member', 'list', '-w', 'json')).members
  return {
    now: await kvs(),
    'at revision 25': await kvs('--rev=25'),
    'below the compaction': /required revision has been compacted/.test(refusal),
    hashes: [await hashOf(25), await hashOf(0)],
    lease: tidy(await read('lease', 'timetolive', lease, '--keys')).replace(
      /remaining\(\d+s\)/,
      '',
    ),
    members: members.map(({ ID, name, isLearner }: Listed) =>
      isLearner ? [String(ID), 'a learner'] : [String(ID), name],
    ),
    ...(hasUsers ? { rights: await rightsOf(member) } : {}),
    v2: await treeOf(member, 1),
    users: await usersOf(member),
  }
}

describeWith(['daemon', 'etcdctl'], 'data that an earlier version stored', () => {
  let directory = ''
  let member: MemberProcess | undefined
  beforeEach(() => {
    directory = temporaryDirectory('stored-data')
  })
  afterEach(async () => {
    await member?.kill()
    rmSync(directory, { recursive: true, force: true })
  })

  const { UPDATE_GOLDEN, STORE_FORMAT } = process.env
  if (UPDATE_GOLDEN === '1' && STORE_FORMAT !== undefined) {
    test.each(['stopped', 'killed'] as const)('is written: %s', async (end) => {
      member = await startMember(directory, ['--snapshot-count=20', '--bcrypt-cost=4'])
      await fill(member)
      const lease = readFileSync(join(directory, 'lease'), 'utf8')
      await addLearnerAndUsers(member)
      const content = await contentOf(member, lease, true)
      await (end === 'stopped' ? member.stop() : member.kill())
      const name = join(golden, `format-${STORE_FORMAT}-${end}`)
      packDirectory(member.dataDir, `${name}.gz`)
      mkdirSync(golden, { recursive: true })
      writeFileSync(`${name}.json`, `${JSON.stringify({ lease, content }, null, 2)}\n`)
    })
  }

  const kept = readdirSync(golden).filter((name) => name.endsWith('.gz'))
  test.each(kept)('%s has all its data on the first and the second start', async (archive) => {
    const { lease, content } = JSON.parse(
      readFileSync(join(golden, archive.replace(/gz$/, 'json')), 'utf8'),
    )
    unpackDirectory(join(golden, archive), join(directory, 'data'))
    for (let start = 0; start < 2; start += 1) {
      member = await startMember(directory)
      expect(await contentOf(member, lease, 'rights' in content)).toEqual(content)
      await member.stop()
    }
  })
})
