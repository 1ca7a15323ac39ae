// Goal: no client library fares worse here than on etcd 3.7 or on the last release. Method: each library makes each call in three
// situations. The table lists the calls that fail, and a long run checks that they fail on both other servers too.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { connect } from '../../../../src/client/index.js'
import { LAST_RELEASE } from '../../../../tools/check/releases.mjs'
import {
  CALLS,
  etcd3Library,
  goLibrary,
  type Library,
  ourLibrary,
} from '../support/clients/client-libraries.js'
import { Cluster } from '../support/cluster.js'
import { IS_LONG, onlyLong } from '../support/long-run.js'
import { type MemberKind, programOf, spawnLogged } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { pause, untilReady } from '../support/until.js'

const OUTAGE_MS = 12_000
const CALL_MS = 70_000
const PASSWORD = 'secret'

interface Situation {
  readonly name: string
  readonly voters: number
  /** How often each call is made, one after the other. */
  readonly rounds: number
  readonly password?: string
  readonly flags?: readonly string[]
  /** Runs before the clients connect. Returns their endpoints, besides the first member. */
  prepare?(cluster: Cluster, kind: MemberKind): Promise<readonly string[]>
  /** Runs after the watches are established, and before the other calls. */
  begin?(cluster: Cluster): Promise<unknown>
  /** Runs concurrently with those calls. */
  end?(cluster: Cluster): Promise<unknown>
  /** The cells that may fail, with their errors. */
  readonly failures: Readonly<Record<string, unknown>>
}

const textAt = async (url: string): Promise<string> => (await fetch(url)).text()

const SITUATIONS: readonly Situation[] = [
  {
    name: 'a learner among the endpoints',
    voters: 1,
    rounds: 4,
    prepare: async (cluster, kind) => {
      const at = await cluster.add(kind, { isLearner: true })
      await untilReady('the learner serves', () => cluster.ctl(['endpoint', 'status'], { at }))
      return [at.clientUrl]
    },
    failures: {},
  },
  {
    name: '12 s without a leader',
    voters: 2,
    // Attempts then time out after 9 and 18 s. By default the second would do so during the election,
    // perhaps just after Raft has accepted it.
    flags: ['--election-timeout=2000'],
    rounds: 1,
    begin: ({ members, endpoints }) => {
      members[1]?.signal('SIGSTOP')
      return untilReady('the leader is lost', async () =>
        (await textAt(`${endpoints[0]}/metrics`)).includes('\netcd_server_has_leader 0'),
      )
    },
    end: ({ members }) => pause(OUTAGE_MS).then(() => members[1]?.signal('SIGCONT')),
    failures: { 'ours put': 'TIMEOUT' },
  },
  {
    name: 'auth enable',
    voters: 1,
    rounds: 1,
    password: PASSWORD,
    prepare: async (cluster) => {
      await cluster.ctl(['user', 'add', `root:${PASSWORD}`])
      await cluster.ctl(['user', 'grant-role', 'root', 'root'])
      return []
    },
    begin: (cluster) => cluster.ctl(['auth', 'enable']),
    failures: { 'etcd3 watch': expect.stringContaining('authentication is not enabled') },
  },
]

async function startProxy(
  { directory }: Cluster,
  kind: MemberKind,
  endpoints: readonly string[],
): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`
  const flags = [
    `--endpoints=${endpoints}`,
    `--listen-addr=${address}`,
    `--advertise-client-url=${address}`,
  ]
  const command = [...programOf(kind), 'grpc-proxy', 'start', ...flags]
  const proxy = spawnLogged(command, { log: join(directory, 'proxy.log'), cwd: directory })
  onTestFinished(() => void proxy.kill('SIGKILL'))
  await untilReady('the proxy serves', () => textAt(`http://${address}/health`))
  return `http://${address}`
}

/** Returns the error of each cell that failed. */
async function play(kind: MemberKind, situation: Situation): Promise<Record<string, string>> {
  const { voters, rounds, password } = situation
  const kinds = Array.from({ length: voters }, () => kind)
  const cluster = await Cluster.start({
    name: 'client-versions',
    kinds,
    flags: ['--bcrypt-cost=4', ...(situation.flags ?? [])],
  })
  onTestFinished(() => cluster.destroy())
  const first = cluster.endpoints.slice(0, 1)
  const endpoints = [...first, ...((await situation.prepare?.(cluster, kind)) ?? [])]
  const libraries = Object.entries<Library>({
    'go-3.5': goLibrary('3.5')(endpoints, password),
    'go-3.6': goLibrary('3.6')(endpoints, password),
    'go-3.7': goLibrary('3.7')(endpoints, password),
    'go-3.7-proxied': goLibrary('3.7')([await startProxy(cluster, kind, endpoints)], password),
    etcd3: etcd3Library(endpoints, password),
    ours: ourLibrary(endpoints, password),
  })
  const failures: Record<string, string> = {}
  const runCells = (call: string, run: (library: Library, key: string) => unknown) =>
    Promise.all(
      libraries.map(async ([name, library]) => {
        const late = pause(CALL_MS).then(() => Promise.reject(new Error('no response')))
        for (let round = 0; round < rounds; round++)
          await Promise.race([run(library, `${call}/${name}/${round}`), late]).catch((error) => {
            failures[`${name} ${call}`] ??= error.code ?? error.message
          })
      }),
    )

  const events = new Map<string, () => Promise<unknown>>()
  await runCells('watch', async (library, key) => events.set(key, await library.watch(key)))
  await situation.begin?.(cluster)
  const calls = CALLS.map((call) => runCells(call, (library, key) => library[call]?.(key)))
  await Promise.all([...calls, situation.end?.(cluster)])

  await cluster.healthy()
  const admin = connect({
    endpoints: first,
    timeoutMs: CALL_MS,
    ...(password && { user: 'root', password }),
  })
  onTestFinished(() => admin.close())
  for (const key of events.keys()) await admin.put(key, 'value')
  await runCells('watch', (_, key) => events.get(key)?.())
  // etcd3 also retries a write whose outcome is unknown.
  const written = JSON.parse(
    await cluster.ctl([
      'get',
      '--prefix',
      'put/go',
      '-w',
      'json',
      ...(password ? [`--user=root:${password}`] : []),
    ]),
  )
  for (const { version } of written.kvs ?? []) expect(version).toBe(1)
  return failures
}

const GO = ['clientv3-calls-3.5', 'clientv3-calls-3.6', 'clientv3-calls-3.7'] as const
const RELEASED = `released-${LAST_RELEASE.version}` as const
const OTHERS = IS_LONG ? (['etcd-3.7', `etcd-${RELEASED}`] as const) : []

describeWith(['daemon', 'etcdctl', ...GO, ...OTHERS], 'client libraries', () => {
  test.each(SITUATIONS)('$name', { timeout: 300_000 }, async (situation) => {
    const failures = await play('ours', situation)
    expect({ ...situation.failures, ...failures }).toEqual(situation.failures)
  })

  for (const kind of onlyLong<MemberKind>('etcd-3.7', RELEASED))
    test.each(SITUATIONS)(`$name: ${kind} is no better`, {
      timeout: 300_000,
    }, async (situation) => {
      const cells = Object.keys(await play(kind, situation))
      expect(cells).toEqual(expect.arrayContaining(Object.keys(situation.failures)))
    })
})
