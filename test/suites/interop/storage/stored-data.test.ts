// Goal: the data directories and backups of every release open completely. Method:
// test/golden/stored-data has data directories, after a graceful shutdown and after kill -9, and
// their backup locations, with what clients read from the member that wrote them. The current server
// must give the same responses on a copy, and after a restore.
// tools/release/record-stored-data.sh adds the files of a release.
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { groupBackupFiles } from '../../../../src/backup/file-names.js'
import { LAST_RELEASE, RELEASES } from '../../../../tools/check/releases.mjs'
import { sampled } from '../../../support/sampled.js'
import { etcdctlOf, etcdutl } from '../../release/support/versions.js'
import { temporaryDirectory } from '../support/cluster.js'
import { packDirectory, unpackDirectory } from '../support/directory-archive.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { askV2, enableV2Auth, setV2, treeOf, usersOf } from '../support/scenarios/v2-content.js'
import { until, untilReady } from '../support/until.js'

const golden = join(ROOT, 'test/golden/stored-data')
const LEASE = '1234abcd'
/** The compacted revision; reads below it are rejected. */
const COMPACTED = 20
/** Small segments, so that a directory has sealed ones with deleted rows. */
const environment = { ETCD_TEST_SEGMENT_BYTES: '500' }

async function startMember(
  directory: string,
  flags: readonly string[] = [],
  kind: MemberKind = 'ours',
): Promise<MemberProcess> {
  const url = async () => `http://127.0.0.1:${await freePort()}`
  const [clientUrl, peerUrl] = [await url(), await url()]
  const options = { kind, name: 'keeper', directory, clientUrl, peerUrl } as const
  const first = [...flags, '--initial-cluster', `keeper=${peerUrl}`]
  const member = new MemberProcess({ ...options, flags: first, environment })
  member.start()
  await untilServing(member)
  return member
}

const untilServing = (member: MemberProcess): Promise<boolean> =>
  untilReady('the member serves', async () => {
    if (!member.isRunning) throw new Error(`it ended: ${member.log(3000)}`)
    return (await fetch(`${member.clientUrl}/health`)).ok
  })

const ctl = (member: MemberProcess, ...args: readonly string[]): Promise<string> =>
  mustEtcdctl({ endpoints: [member.clientUrl], args })

const AS_ROOT = ['--user', 'root:root']

/** A learner that never starts, and users of the v3 API, of whom one may read some keys. */
async function addLearnerAndUsers(member: MemberProcess): Promise<void> {
  // v2 authentication is enabled, and etcd's etcdctl cannot send a v2 user.
  const asV2Root = (...args: readonly string[]): Promise<string> =>
    mustEtcdctl({
      endpoints: [member.clientUrl],
      args: ['--user', 'root:rootpw', ...args],
      program: etcdctlOf(member.options.kind),
    })
  await asV2Root('member', 'add', 'learner', '--learner', '--peer-urls=http://127.0.0.1:1')
  await asV2Root('role', 'add', 'reader')
  await asV2Root('role', 'grant-permission', 'reader', 'read', '/keys/', '--prefix')
  for (const user of ['root', 'ann']) await asV2Root('user', 'add', `${user}:${user}`)
  await asV2Root('user', 'grant-role', 'ann', 'reader')
  await asV2Root('user', 'grant-role', 'root', 'root')
  await asV2Root('auth', 'enable')
}

/** The client encodes a tenant, so the etcdctl of the member's own release adds it. */
async function addTenant(member: MemberProcess): Promise<void> {
  const args = [...AS_ROOT, 'tenant', 'add', 'team', '--prefix=team/', '--max-keys=1']
  await mustEtcdctl({
    endpoints: [member.clientUrl],
    args,
    program: etcdctlOf(member.options.kind),
  })
  await ctl(member, 'put', 'team/key', 'the only one', ...AS_ROOT)
}

async function expectTenantLimit(member: MemberProcess): Promise<void> {
  const login = { method: 'POST', body: JSON.stringify({ name: 'root', password: 'root' }) }
  const response = await fetch(`${member.clientUrl}/v3/auth/authenticate`, login)
  const headers = { authorization: ((await response.json()) as { token: string }).token }
  // A member counts a tenant's keys in the background after its start.
  await expect
    .poll(async () => (await fetch(`${member.clientUrl}/metrics`, { headers })).text())
    .toContain('\netcd_server_tenant_keys{tenant="team"} 1\n')
  const put = ctl(member, 'put', 'team/another', 'no', ...AS_ROOT)
  await expect(put).rejects.toThrow('tenant team has reached its limit')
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

/** What clients read of the current state, without what differs from run to run. */
async function stateOf(member: MemberProcess, lease: string, hasUsers: boolean) {
  const read = (...args: readonly string[]) => ctl(member, ...args, ...(hasUsers ? AS_ROOT : []))
  return {
    now: JSON.parse(await read('get', '', '--prefix', '-w', 'json')).kvs,
    lease: (await read('lease', 'timetolive', lease, '--keys'))
      .replaceAll(lease, LEASE)
      .replace(/remaining\(\d+s\)/, ''),
    ...(hasUsers ? { rights: await rightsOf(member) } : {}),
    v2: await treeOf(member, 1),
    users: await usersOf(member),
  }
}

/** The state, and what a restore may replace: the history and the members. */
async function contentOf(member: MemberProcess, lease: string, hasUsers: boolean) {
  const read = (...args: readonly string[]) => ctl(member, ...args, ...(hasUsers ? AS_ROOT : []))
  const readJson = async (...args: readonly string[]) =>
    JSON.parse(await read(...args, '-w', 'json'))
  const hashOf = async (revision: number): Promise<unknown> =>
    (await readJson('endpoint', 'hashkv', `--rev=${revision}`))[0].HashKV.hash
  const refusal = await read('get', '/keys/k1', `--rev=${COMPACTED - 1}`).catch(String)
  const { members } = await readJson('member', 'list')
  return {
    'at revision 25': (await readJson('get', '', '--prefix', '--rev=25')).kvs,
    'below the compaction': /required revision has been compacted/.test(refusal),
    hashes: [await hashOf(25), await hashOf(0)],
    members: members.map(({ ID, name, isLearner }: Listed) =>
      isLearner ? [String(ID), 'a learner'] : [String(ID), name],
    ),
    ...(await stateOf(member, lease, hasUsers)),
  }
}

/** The file `NAME.json` that belongs to `NAME.gz` and `NAME.backups.gz`. */
interface Recording {
  readonly lease: string
  readonly hasTenant?: boolean
  /** The secret key of encrypted backups. */
  readonly identity?: string | undefined
  readonly content: Awaited<ReturnType<typeof contentOf>>
}

const recordingOf = (name: string): Recording =>
  JSON.parse(readFileSync(join(golden, `${name}.json`), 'utf8'))

const RECORDING_FLAGS = ['--snapshot-count=20', '--bcrypt-cost=4']

/** Restarts the member with backups, and writes data of every kind after its last snapshot. */
async function backUpAndChange(member: MemberProcess, location: string, flags: readonly string[]) {
  const files = () => groupBackupFiles(existsSync(location) ? readdirSync(location) : [])
  async function restart(interval: string): Promise<void> {
    await member.stop()
    const schedule = [`--backup-interval=${interval}`, '--backup-log-interval=1s']
    member.start([...member.options.flags, `--backup-dir=${location}`, ...schedule, ...flags])
    await untilServing(member)
  }
  await restart('2s')
  await until('there is a snapshot', () => files().stores.length > 0, 60_000)
  await restart('24h')
  await ctl(member, 'put', '/keys/k1', 'in the WAL archive')
  await ctl(member, 'del', '/keys/k2')
  await setV2(member, 'open/archived', { value: 'in the WAL archive' })
  await addLearnerAndUsers(member)
  return async function untilArchived(): Promise<void> {
    const [{ Status }] = JSON.parse(await ctl(member, 'endpoint', 'status', '-wjson', ...AS_ROOT))
    const isArchived = () => files().logs.some(({ last }) => last >= Status.raftIndex)
    await until('all entries are archived', isArchived, 60_000)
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

  const version = process.env.RECORD_RELEASE
  if (version !== undefined) {
    const isPinned = RELEASES.some((release) => release.version === version)
    test.each(['stopped', 'killed'] as const)('is recorded: %s', async (end) => {
      const location = join(directory, 'backups')
      const identity = end === 'killed' ? await generateX25519Identity() : undefined
      const encoding =
        identity === undefined
          ? []
          : [
              '--backup-compression=gzip',
              `--backup-encryption-recipients=${await identityToRecipient(identity)}`,
            ]
      const kind = isPinned ? (`released-${version}` as const) : 'ours'
      member = await startMember(directory, RECORDING_FLAGS, kind)
      await fill(member)
      const untilArchived = await backUpAndChange(member, location, encoding)
      await addTenant(member)
      const lease = readFileSync(join(directory, 'lease'), 'utf8')
      const content = await contentOf(member, lease, true)
      await untilArchived()
      await (end === 'stopped' ? member.stop() : member.kill())
      const name = join(golden, `release-${version}-${end}`)
      packDirectory(member.dataDir, `${name}.gz`)
      packDirectory(location, `${name}.backups.gz`)
      const recording: Recording = { lease, hasTenant: true, identity, content }
      writeFileSync(`${name}.json`, `${JSON.stringify(recording, null, 2)}\n`)
    })
  }

  const namesOf = (suffix: string): readonly string[] =>
    readdirSync(golden).flatMap((file) =>
      file.endsWith(suffix) ? file.slice(0, -suffix.length) : [],
    )

  /** The recordings of the last release, and a sample of the earlier ones. */
  function sampleOf(suffix: string): readonly string[] {
    const isLast = (name: string): boolean => name.startsWith(`release-${LAST_RELEASE.version}-`)
    const earlier = namesOf(suffix).filter((name) => !isLast(name))
    return [...sampled(earlier, 2), ...namesOf(suffix).filter(isLast)]
  }

  test('includes every pinned release', () => {
    const wanted = RELEASES.map((release) => `release-${release.version}-killed`)
    expect(namesOf('.backups.gz')).toEqual(expect.arrayContaining(wanted))
  })

  test.each(
    sampleOf('.json'),
  )('%s has all its data on the first and the second start', async (name) => {
    const { lease, hasTenant, content } = recordingOf(name)
    unpackDirectory(join(golden, `${name}.gz`), join(directory, 'data'))
    for (let start = 0; start < 2; start += 1) {
      member = await startMember(directory)
      expect(await contentOf(member, lease, 'rights' in content)).toEqual(content)
      if (hasTenant) await expectTenantLimit(member)
      await member.stop()
    }
  })

  test.each(
    sampleOf('.backups.gz'),
  )('%s is restored from its snapshot and WAL archive', async (name) => {
    const { lease, hasTenant, identity, content } = recordingOf(name)
    const [location, identityFile] = [join(directory, 'backups'), join(directory, 'identity')]
    unpackDirectory(join(golden, `${name}.backups.gz`), location)
    if (identity !== undefined) writeFileSync(identityFile, identity)
    await etcdutl(
      'ours',
      ...['snapshot', 'restore', location, `--data-dir=${join(directory, 'data')}`],
      ...(identity === undefined ? [] : [`--identity-file=${identityFile}`]),
    )
    member = await startMember(directory)
    const { now, lease: leased, rights, v2, users } = content
    expect(await stateOf(member, lease, true)).toEqual({ now, lease: leased, rights, v2, users })
    if (hasTenant) await expectTenantLimit(member)
  })
})
