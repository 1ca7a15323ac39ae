// Goal: `etcd --join` alone grows a cluster from one member to three, and restores a member that
// lost its disk, despite a kill at any step and with any peers. Method: kill a real process as soon
// as its log shows each step, and restart it with the same command, with and without its disk.
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { sampled } from '../../../support/sampled.js'
import { Authority } from '../support/certificates.js'
import { Cluster } from '../support/cluster.js'
import { etcdctl, mustEtcdctl } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { onlyLong } from '../support/long-run.js'
import { type MemberKind, MemberProcess, ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith, type Requirement } from '../support/requirements.js'
import { until } from '../support/until.js'

/** A join waits for voters to be connected for 5 s, and for a lost member to be silent for as long. */
const JOIN_MS = 60_000

/**
 * The log lines of a start that has joined the cluster; which one appears depends on how far the
 * previous start got.
 */
const HAS_PLACE = 'joined the cluster as a learner|reusing the member|restarting local member'

/** A member that is started with `--join` and nothing that names the others. */
async function joining(
  cluster: Cluster,
  name: string,
  flags: readonly string[],
  scheme = 'http',
): Promise<MemberProcess> {
  const directory = join(cluster.directory, name)
  mkdirSync(directory)
  const url = async (): Promise<string> => `${scheme}://127.0.0.1:${await freePort()}`
  const urls = { clientUrl: await url(), peerUrl: await url() }
  const member = new MemberProcess({ kind: 'ours', name, directory, ...urls, flags })
  cluster.members.push(member)
  return member
}

/**
 * Resolves when exactly these members are voters, all have published their attributes, and no
 * member lists any other.
 */
function vote(
  { endpoints }: Pick<Cluster, 'endpoints'>,
  names: readonly string[],
  flags: readonly string[] = [],
): Promise<readonly string[]> {
  const args = [...flags, 'member', 'list']
  return until(
    `${names.join(', ')} vote`,
    async () => {
      const rows = (await mustEtcdctl({ endpoints, args }))
        .split('\n')
        .map((row) => row.split(', '))
      const voters = rows.flatMap(([, state, name = '', , , isLearner]) =>
        state === 'started' && isLearner === 'false' ? [name] : [],
      )
      if (rows.length !== names.length || voters.sort().join() !== [...names].sort().join())
        throw new Error(rows.join('; '))
      return rows.map(([id = '']) => id)
    },
    JOIN_MS,
  )
}

const kinds: readonly (readonly [MemberKind, readonly Requirement[]])[] = [
  ...sampled([
    ['ours', []],
    ['etcd', ['etcd']],
    ['etcd-3.7', ['etcd-3.7']],
  ]),
  ...onlyLong(['etcd-3.5', ['etcd-3.5']] as const),
]

for (const [kind, needs] of kinds) {
  describeWith(['daemon', 'etcdctl', ...needs], `members that join ${kind}`, () => {
    let cluster: Cluster
    let lost: MemberProcess
    const first = `${kind}1`
    logsOnFailure(() => cluster)

    beforeAll(async () => {
      cluster = await Cluster.start({ name: 'join', kinds: [kind] })
    })
    afterAll(() => cluster?.destroy())

    test('two concurrent joins, by client URL and by peer URL, complete one after the other', async () => {
      const [begun] = cluster.members
      if (begun === undefined) throw new Error('there is a member')
      await cluster.ctl(['put', 'a', 'before'])
      const { clientUrl, peerUrl } = begun.options
      const other = await joining(cluster, 'm2', ['--join', `http://127.0.0.1:9,${clientUrl}`])
      lost = await joining(cluster, 'm3', ['--join', peerUrl])
      const { endpoints } = cluster
      other.start()
      lost.start()
      await vote({ endpoints }, [first, 'm2', 'm3'])
      await cluster.healthy()
      expect(await cluster.ctl(['get', 'a', '--print-value-only'], { at: lost })).toBe('before')
    })

    test('a member that lost its disk rejoins, despite a kill at every step', async () => {
      const endpoints = cluster.endpoints.filter((url) => url !== lost.clientUrl)
      const before = await vote({ endpoints }, [first, 'm2', 'm3'])
      await lost.kill()
      lost.wipe()
      for (const [step, losesDisk] of [
        ['removing the lost member', false],
        [HAS_PLACE, false],
        [HAS_PLACE, true],
        [HAS_PLACE, false],
        ['published local member', false],
      ] as const) {
        const seen = lost.log().length
        lost.start()
        await until(
          step,
          () => !lost.isRunning || new RegExp(step).test(lost.log().slice(seen)),
          JOIN_MS,
        )
        expect(lost.isRunning).toBe(true)
        await lost.kill()
        if (losesDisk) lost.wipe()
      }
      lost.start()
      const after = await vote({ endpoints }, [first, 'm2', 'm3'])
      expect(after.filter((id) => before.includes(id))).toHaveLength(2)
      await cluster.healthy()
      await cluster.ctl(['put', 'a', 'after'])
      expect(await cluster.ctl(['get', 'a', '--print-value-only'], { at: lost })).toBe('after')
      expect((await cluster.hashes()).size).toBe(1)
    })

    test('the name of a live member is rejected', async () => {
      const twin = await joining(cluster, 'twin', [
        ...['--join', cluster.endpoints[0] ?? '', '--name', 'm2'],
      ])
      cluster.members.pop()
      twin.start()
      expect(await twin.ended()).toMatchObject({ code: 1 })
      expect(twin.log()).toContain('is alive, and only a lost member is replaced')
    })
  })
}

describeWith(['daemon', 'etcdctl'], 'initial members and members that join later', () => {
  let cluster: Cluster
  const all = ['m1', 'm2', 'm3', 'm4']
  const own = (...args: readonly string[]) =>
    etcdctl({ endpoints: cluster.endpoints, args, program: join(ROOT, 'bin/etcdctl') })
  logsOnFailure(() => cluster)

  beforeAll(async () => {
    cluster = new Cluster({ name: 'join-founders' })
    for (const name of all) await joining(cluster, name, [])
  })
  afterAll(() => cluster?.destroy())

  test('one command starts all members, and restores an initial member that lost its disk', async () => {
    const [founder, ...rest] = cluster.members
    if (founder === undefined) throw new Error('there are four')
    const founders = cluster.members.slice(0, 3)
    const initial = founders.map(({ name, options }) => `${name}=${options.peerUrl}`).join()
    const urls = founders.map(({ clientUrl }) => clientUrl).join()
    // The tests above cover the wait for voters to be connected for 5 s.
    for (const member of cluster.members)
      member.start(['--join', urls, '--initial-cluster', initial, '--strict-reconfig-check=false'])
    const endpoints = rest.slice(0, 2).map(({ clientUrl }) => clientUrl)
    const before = await vote({ endpoints }, all)
    await founder.kill()
    founder.wipe()
    founder.start()
    await until(
      'it has another id',
      async () => {
        const after = await vote({ endpoints }, all)
        return after.filter((id) => before.includes(id)).length === 3
      },
      JOIN_MS,
    )
  })

  test('a member that left rejoins when it is restarted, and sets its old data aside', async () => {
    const leader = await cluster.leader()
    expect(await own('member', 'leave', leader.name)).toMatchObject({ code: 0 })
    expect(await leader.ended()).toMatchObject({ code: 0 })
    const staying = all.filter((name) => name !== leader.name)
    await vote(cluster, staying)
    expect((await own('member', 'leave', leader.name)).stderr).toContain('no member is named')
    leader.start()
    await vote(cluster, all)
    expect(existsSync(join(leader.dataDir, 'member-removed-1/wal'))).toBe(true)
  })

  test('a member that was removed before it saved its first entry joins again', async () => {
    const { endpoints } = cluster
    const late = await joining(cluster, 'late', ['--join', endpoints.join()])
    late.start(undefined, { GOFAIL_FAILPOINTS: 'raftBeforeSave=panic' })
    expect(await late.ended()).toMatchObject({ code: 2 })
    const list = await mustEtcdctl({ endpoints, args: ['member', 'list'] })
    const [, id = ''] = /^(\w+), unstarted/m.exec(list) ?? []
    await mustEtcdctl({ endpoints, args: ['member', 'remove', id] })
    late.start()
    expect(await vote({ endpoints }, [...all, 'late'])).not.toContain(id)
  })
})

describeWith(['daemon', 'etcdctl'], 'a cluster with authentication and TLS on both ports', () => {
  let cluster: Cluster
  let tls: readonly string[]
  let secure: readonly string[]
  logsOnFailure(() => cluster)

  beforeAll(async () => {
    cluster = new Cluster({ name: 'join-tls', scheme: 'https' })
    const authority = await Authority.create(cluster.directory)
    const { certFile, keyFile } = await authority.issue('member')
    tls = ['', 'peer-'].flatMap((side) => [
      ...[`--${side}cert-file`, certFile, `--${side}key-file`, keyFile],
      ...[`--${side}client-cert-auth`, `--${side}trusted-ca-file`, authority.caFile],
    ])
    secure = ['--cacert', authority.caFile, '--cert', certFile, '--key', keyFile]
    const begun = await joining(cluster, 'm1', [], 'https')
    begun.start([...tls, '--initial-cluster', `m1=${begun.options.peerUrl}`])
  })
  afterAll(() => cluster?.destroy())

  test('an invite admits exactly one member', async () => {
    const [begun] = cluster.members
    if (begun === undefined) throw new Error('there is a member')
    const endpoints = [begun.clientUrl]
    const ctl = (...args: readonly string[]) =>
      until(args.join(' '), () => mustEtcdctl({ endpoints, args: [...secure, ...args] }))
    await ctl('endpoint', 'health')
    await ctl('user', 'add', 'root:pw')
    await ctl('user', 'grant-role', 'root', 'root')
    await ctl('auth', 'enable')
    const invited = await etcdctl({
      endpoints,
      program: join(ROOT, 'bin/etcdctl'),
      args: [...secure, '--user', 'root:pw', 'member', 'invite'],
    })
    expect(invited.code).toBe(0)
    const flags = [...tls, '--join', begun.options.peerUrl, '--join-token', invited.stdout.trim()]
    const [one, other] = [
      await joining(cluster, 'm2', flags, 'https'),
      await joining(cluster, 'm3', flags, 'https'),
    ]
    one.start()
    await vote({ endpoints }, ['m1', 'm2'], [...secure, '--user', 'root:pw'])
    other.start()
    expect(await other.ended()).toMatchObject({ code: 1 })
    expect(other.log()).toContain('the cluster does not know the invite of --join-token')
  })
})
