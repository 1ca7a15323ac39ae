// Goal: a member that gets SIGTERM completes every call in flight that etcd 3.7 completes, and ends
// the unbounded ones without waiting for them. Method: hold the calls of `rows.ts` in flight, send
// SIGTERM to a leader, a follower or a gRPC proxy, and release them when a process that did not wait
// would have stopped. A long run checks the same rows on etcd 3.7.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { sampled } from '../../../../support/sampled.js'
import { Authority } from '../../support/certificates.js'
import { WebSocketClient } from '../../support/clients/web-socket.js'
import { Cluster } from '../../support/cluster.js'
import { onlyLong } from '../../support/long-run.js'
import type { Ending, MemberKind, MemberProcess } from '../../support/member-process.js'
import { freePort } from '../../support/ports.js'
import { ProxyProcess } from '../../support/proxy-process.js'
import { describeWith } from '../../support/requirements.js'
import { Clients, type Result } from './held-calls.js'
import {
  GROUPS,
  type Group,
  grpcCall,
  HELD,
  isOnlyOurs,
  LARGE_VALUE_BYTES,
  LARGE_VALUES,
  LEASES,
  METHOD_ROWS,
  PROXY_GROUPS,
  type Row,
  SLOW_LINK_GROUPS,
} from './rows.js'
import { SlowLink } from './slow-link.js'

/** A member without calls stops well within this time, also a leader. */
const HOLD_MS = 400
/** A slow link then stalls for longer than a silent client may delay a shutdown. */
const STALL_MS = 2200
/** As large as Go's client makes it on a slow link. */
const SLOW_LINK_WINDOW_BYTES = 4 * 1024 * 1024
const TIMED_OUT = 'calls are still in flight'
const ROLES = ['leader', 'follower'] as const
type Role = (typeof ROLES)[number]
type Scheme = 'http' | 'https'

interface Setup {
  readonly title: string
  readonly kind: MemberKind
  readonly flags: readonly string[]
  /** Whether a gRPC proxy for the cluster is shut down too. */
  readonly hasProxy?: boolean
}
/** The process that is shut down. */
interface Subject {
  readonly url: string
  readonly log: () => string
  /** Sends SIGTERM, and resolves when the shutdown has begun. */
  readonly terminate: () => Promise<void>
  readonly ended: () => Promise<Ending | undefined>
}

const OURS: readonly Setup[] = [
  { title: 'a member', kind: 'ours', flags: ['--enable-v2'], hasProxy: true },
  {
    title: 'a member with client threads',
    kind: 'ours',
    flags: ['--enable-v2', '--client-threads=2'],
  },
]
const ETCD: Setup = { title: 'etcd 3.7', kind: 'etcd-3.7', flags: [] }

/** The gRPC status of a response in any protocol; 'cut off' if it is incomplete. */
function outcomeOf({ protocol, bytesMin = 0 }: Row, { status, body }: Result): number | string {
  if (status === undefined) return 'cut off'
  const isOk = protocol === 'gRPC' ? status === 0 : status < 300
  if (isOk && body.length < bytesMin) return 'cut off'
  if (protocol === 'gRPC') return status
  // A stream reports its failure in its last line.
  const code = /"(?:grpc_)?code": ?(\d+)/.exec(body.subarray(-1000).toString())?.[1]
  if (code !== undefined) return Number(code)
  return isOk ? 0 : `HTTP ${status}: ${body}`
}

function describeShutdown({ kind, flags, hasProxy = false }: Setup): void {
  let cluster: Cluster
  let ca: Buffer
  const secureUrls = new Map<string, string>()

  beforeAll(async () => {
    let authority: Authority | undefined
    cluster = await Cluster.start({
      name: 'graceful-shutdown',
      kinds: [kind, kind, kind],
      flags: ['--bcrypt-cost=4', '--enable-pprof', '--strict-reconfig-check=false', ...flags],
      adapt: async (options) => {
        authority ??= await Authority.create(options.directory)
        ca = readFileSync(authority.caFile)
        const { certFile, keyFile } = await authority.issue(options.name)
        const secureUrl = `https://127.0.0.1:${await freePort()}`
        secureUrls.set(options.name, secureUrl)
        const listen = `--listen-client-urls=${options.clientUrl},${secureUrl}`
        return {
          ...options,
          constantFlags: [listen, '--cert-file', certFile, '--key-file', keyFile],
        }
      },
    })
    await fill(await cluster.leader())
  })
  afterAll(() => cluster?.destroy())

  async function fill({ clientUrl }: MemberProcess): Promise<void> {
    const send = async (method: string, path: string, body: string | URLSearchParams) => {
      const response = await fetch(clientUrl + path, { method, body })
      expect(response.ok, await response.text()).toBe(true)
    }
    const post = (route: string, body: object) => send('POST', `/v3/${route}`, JSON.stringify(body))
    const value = 'v'.repeat(LARGE_VALUE_BYTES)
    for (let at = 0; at < LARGE_VALUES; at++) {
      await post('kv/put', { key: btoa(`large/${at}`), value: btoa(value) })
      if (kind === 'ours') await send('PUT', `/v2/keys/large/${at}`, new URLSearchParams({ value }))
    }
    for (const ID of LEASES) await post('lease/grant', { ID, TTL: 3600 })
    await post('lock/lock', { name: HELD, lease: LEASES[0] })
    await post('auth/user/add', { name: 'ann', password: 'secret' })
    await post('auth/role/add', { name: 'reader' })
  }

  const rowsOf = ({ rows }: Group): readonly Row[] =>
    rows.filter((row) => kind === 'ours' || !isOnlyOurs(row))

  async function shutDownMember(group: Group, role: Role, scheme: Scheme): Promise<void> {
    const leader = await cluster.leader()
    const member = cluster.members.find((one) => (one === leader) === (role === 'leader')) ?? leader
    const url = scheme === 'http' ? member.clientUrl : (secureUrls.get(member.name) ?? '')
    onTestFinished(async () => {
      await member.restart()
      await cluster.healthy()
    })
    // A WebSocket must not delay the shutdown either.
    const socket = await WebSocketClient.open(`${member.clientUrl}/v3/watch`)
    socket.send(JSON.stringify({ create_request: { key: HELD } }))
    if (kind !== 'ours') socket.close()
    const logStart = member.log().length
    const log = (): string => member.log().slice(logStart)
    const terminate = async (): Promise<void> => {
      member.signal('SIGTERM')
      await expect.poll(log, { interval: 10 }).toContain('closing etcd server')
    }
    await shutDownDuring(group, { url, log, terminate, ended: () => member.ended() })
  }

  async function shutDownProxy(group: Group): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`
    const endpoints = cluster.endpoints.join(',')
    const args = ['grpc-proxy', 'start', '--endpoints', endpoints, '--listen-addr', address]
    const name = `proxy-${address.split(':')[1]}`
    const proxy = new ProxyProcess({ kind, name, directory: cluster.directory, args })
    onTestFinished(async () => void (await proxy.stop('SIGKILL')))
    await proxy.startUntil('started gRPC proxy')
    let ended: Promise<Ending | undefined> | undefined
    const terminate = async (): Promise<void> => {
      ended = proxy.stop()
    }
    const url = `http://${address}`
    await shutDownDuring(group, {
      url,
      log: () => proxy.log(),
      terminate,
      ended: async () => ended,
    })
  }

  async function shutDownDuring(group: Group, subject: Subject): Promise<void> {
    const link = group.isLinkSlow === true ? new SlowLink(subject.url) : undefined
    const url = (await link?.listen()) ?? subject.url
    const clients = new Clients({ url, ca, windowBytes: link && SLOW_LINK_WINDOW_BYTES })
    onTestFinished(() => {
      clients.close()
      link?.close()
    })
    const rows = rowsOf(group)
    const calls = await Promise.all(
      rows.map(async (row) => ({ row, ...(await clients.hold(row)) })),
    )
    // After this write, the process has seen the calls.
    const sync = new Clients({ url: subject.url, ca })
    await sync.call(grpcCall('/etcdserverpb.KV/Put', { key: btoa('sync') }))
    sync.close()
    const titleOf = ({ row }: { row: Row }): string => `${row.path} (${row.hold})`
    expect(calls.filter(({ hasEnded }) => hasEnded()).map(titleOf)).toEqual([])

    await subject.terminate()
    await sleep(HOLD_MS)
    const resumed =
      link &&
      sleep(STALL_MS).then(async () => {
        // A socket that the server has closed responds with a reset, and discards its buffer.
        clients.sendFrames()
        await sleep(100)
        link.resume()
      })
    const unexpected: string[] = []
    const complete = async (call: (typeof calls)[number]): Promise<void> => {
      const outcome = outcomeOf(call.row, await call.release())
      if (!call.row.statuses?.some((status) => status === outcome))
        unexpected.push(`${titleOf(call)}: ${outcome}`)
    }
    const bounded = calls.filter(({ row }) => row.statuses !== undefined)
    // Raft drops a membership change while another is pending. A lock is unbounded once its request
    // is complete, so the other calls keep the member running for it.
    const isFirst = ({ row }: { row: Row }): boolean => /member|\/lock$|campaign/i.test(row.path)
    for (const call of bounded.filter(isFirst)) await complete(call)
    await Promise.all(bounded.filter((call) => !isFirst(call)).map(complete))
    await resumed
    expect(unexpected).toEqual([])
    await Promise.all(calls.filter(({ row }) => row.statuses === undefined).map((c) => c.release()))
    expect(await subject.ended()).toEqual({ code: null, signal: 'SIGTERM' })
    expect(subject.log()).not.toContain(TIMED_OUT)
  }

  if (kind === 'ours') {
    test('every gRPC method has a row', async () => {
      const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text()
      const paths = (metrics.match(/^grpc_server_started_total{.*}/gm) ?? []).map((line) => {
        const label = (name: string) => new RegExp(`grpc_${name}="(.*?)"`).exec(line)?.[1]
        return `/${label('service')}/${label('method')}`
      })
      expect(paths.sort()).toEqual([...METHOD_ROWS.keys()].sort())
    })
  }

  describe('completes or ends', () => {
    const casesOf = (group: Group, at: number) =>
      (['http', 'https'] as const)
        // As in etcd, HTTP endpoints have HTTP/2 only over TLS.
        .filter((scheme) => scheme === 'https' || group.rows[0]?.protocol !== 'HTTP/2')
        // Over TLS, etcd closes its gateway's own connection first, and fails these requests.
        .filter(
          (scheme) => kind === 'ours' || scheme === 'http' || !/^JSON.*requests$/.test(group.title),
        )
        .flatMap((scheme, schemeAt) =>
          // The role matters to requests. For a response, the roles alternate.
          ROLES.filter(
            (_, roleAt) => group.title.endsWith('requests') || (at + schemeAt) % 2 === roleAt,
          ).map((role) => ({
            title: `${group.title}, ${scheme}, as ${role}`,
            group,
            role,
            scheme,
          })),
        )
    // etcd cuts off some of these responses.
    const slowLinks = kind === 'ours' ? SLOW_LINK_GROUPS : []
    const [allMethods = [], ...others] = GROUPS.filter((one) => rowsOf(one).length > 0).map(casesOf)
    for (const { title, group, role, scheme } of [
      ...sampled(allMethods),
      ...sampled(others.flat(), 4),
      ...sampled(slowLinks.flatMap(casesOf), 2),
    ])
      test(title, () => shutDownMember(group, role, scheme))
    for (const group of hasProxy ? sampled(PROXY_GROUPS, 2) : [])
      test(`${group.title}, as a gRPC proxy`, () => shutDownProxy(group))
  })
}

for (const setup of sampled(OURS))
  describeWith(['daemon', 'etcdctl'], setup.title, () => describeShutdown(setup))
for (const setup of onlyLong(ETCD))
  describeWith(['etcd-3.7', 'etcdctl'], setup.title, () => describeShutdown(setup))
