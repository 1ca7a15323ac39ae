// Goal: a call that survives an outage on etcd survives it here, except where docs/reference/compatibility.md says otherwise.
// Method: the same outage of a follower in a cluster of each program. Each cell of the table has a client of its own, which makes
// three calls, so that round robin sends one to each endpoint. No call is retried or resumed.
import { expect, onTestFinished, test } from 'vitest'
import { leaseId } from '../../../../src/base/ids.js'
import { overGrpcJs } from '../../../../src/client/grpc-js.js'
import { METHODS } from '../../../../src/client/methods.js'
import { MemberMetrics } from '../../../../src/diagnosis/member-metrics.js'
import type { CalledMethod } from '../../../../src/net/grpc/client-channel.js'
import type { Encodable } from '../../../../src/wire/codec.js'
import { WatchCreateRequest } from '../../../../src/wire/rpc.js'
import type { LockRequest } from '../../../../src/wire/v3lockpb.js'
import { sampled } from '../../../support/sampled.js'
import { GoCalls, type OpenCall } from '../support/clients/go-calls.js'
import { roundRobinClient } from '../support/clients/round-robin.js'
import { Cluster } from '../support/cluster.js'
import type { MemberKind, MemberProcess } from '../support/member-process.js'
import { PeerRelays } from '../support/peer-relays.js'
import { describeWith } from '../support/requirements.js'
import { pause, until, untilReady } from '../support/until.js'

const OUTAGES = ['short partition', 'long partition', 'two killed', 'two silent'] as const
type Outage = (typeof OUTAGES)[number]

/** How many of three calls succeed on etcd: for each outage, with one endpoint and with three. */
// biome-ignore format: a table
const ON_ETCD = {
  put:                     [[3, 3], [0, 2], [0, 0], [0, 0]],
  'serializable read':     [[3, 3], [3, 3], [3, 3], [3, 1]],
  watch:                   [[3, 3], [3, 3], [3, 1], [3, 3]],
  'keep-alive':            [[3, 3], [0, 2], [0, 0], [0, 0]],
  'keep-alive, short TTL': [[3, 3], [0, 2], [0, 0], [0, 0]],
  lock:                    [[3, 3], [3, 3], [3, 1], [3, 3]],
  campaign:                [[3, 3], [3, 3], [3, 1], [3, 3]],
} as const
type Kind = keyof typeof ON_ETCD

/** The cells in which fewer calls may succeed here. The manual states each of them. */
const TRADE_OFFS: Partial<Record<`${Outage}: ${Kind}`, readonly number[]>> = {
  'short partition: keep-alive, short TTL': [0, 2],
  'two silent: serializable read': [3, 0],
}

/** After its detection, a short outage lasts long enough for a stream to be moved. */
const SHORT_MS = 1200
/** The other outages last until the members' request timeout has passed, and grpc-js has pinged. */
const LONG_MS = 8000
const PING_MS = 8000
const RECOVERY_MS = 30_000
/** The lease of the first holder of every lock and election. */
const HOLDER = leaseId(1n)
const WATCHED = Buffer.from('watched')

/** What must succeed while the outage lasts or, after a short one, when it has ended; and after any outage. */
type Probe = Partial<Record<'during' | 'after', () => Promise<unknown>>>
/** Runs before the outage, and makes at most one call with `open`. */
type Prepare = (open: OpenCall, admin: OpenCall, key: Buffer) => Promise<Probe>

async function next<Response>(responses: AsyncGenerator<Response, void>): Promise<Response> {
  const result = await responses.next()
  if (result.done) throw new Error('the stream has ended')
  return result.value
}

function unary<Request, Response>(
  open: OpenCall,
  method: CalledMethod<Request, Response>,
  request: Request,
): Promise<Response> {
  const call = open(method)
  void call.send(request)
  void call.end()
  return next(call.responses)
}

const keepAlive =
  (TTL: number): Prepare =>
  async (open, admin) => {
    const { ID } = await unary(admin, METHODS.leaseGrant, { TTL })
    const call = open(METHODS.leaseKeepAlive)
    const renew = (): Promise<unknown> => {
      void call.send({ ID })
      return next(call.responses)
    }
    await renew()
    return { during: renew }
  }

const waiter =
  (method: CalledMethod<Encodable<typeof LockRequest>, unknown>): Prepare =>
  async (open, admin, name) => {
    const { ID } = await unary(admin, METHODS.leaseGrant, { TTL: 600 })
    await unary(admin, method, { name, lease: HOLDER })
    const acquired = unary(open, method, { name, lease: ID })
    acquired.catch(() => undefined)
    const key = Buffer.from(`${name}/${ID.toString(16)}`)
    await until(
      'the call waits',
      async () => (await unary(admin, METHODS.range, { key })).count > 0,
    )
    return { after: () => acquired }
  }

const PREPARE: Readonly<Record<Kind, Prepare>> = {
  put: async (open, _, key) => ({ during: () => unary(open, METHODS.put, { key }) }),
  'serializable read': async (open, _, key) => ({
    during: () => unary(open, METHODS.range, { key, serializable: true }),
  }),
  watch: async (open) => {
    const call = open(METHODS.watch)
    void call.send({ createRequest: WatchCreateRequest.create({ key: WATCHED }) })
    await next(call.responses)
    return { after: async () => expect((await next(call.responses)).events).not.toEqual([]) }
  },
  'keep-alive': keepAlive(60),
  'keep-alive, short TTL': keepAlive(20),
  lock: waiter(METHODS.lock),
  campaign: waiter(METHODS.campaign),
}

function grpcJs(urls: readonly string[]): OpenCall {
  const client = roundRobinClient(urls, { 'grpc.keepalive_time_ms': PING_MS })
  onTestFinished(() => client.close())
  return (method) => overGrpcJs(client).stream(method)
}

async function metric({ clientUrl }: MemberProcess, name: string): Promise<number | undefined> {
  const page = await (await fetch(`${clientUrl}/metrics`)).text()
  return new MemberMetrics(page).value(`etcd_server_${name}`)
}

interface Cell {
  readonly name: string
  readonly kind: Kind
  /** 0 for one endpoint, 1 for three. */
  readonly column: number
  readonly probes: Probe[]
  readonly errors: string[]
}

function prepareCells(cluster: Cluster, member: MemberProcess, admin: OpenCall): Promise<Cell[]> {
  const go = new GoCalls(member.clientUrl)
  onTestFinished(() => go.close())
  const libraries = { grpcJs, go: (urls: readonly string[]) => go.connect(urls) }
  const cells = Object.entries(libraries).flatMap(([library, connect]) =>
    (Object.keys(ON_ETCD) as Kind[]).flatMap((kind) =>
      [[member.clientUrl], cluster.endpoints].map(async (urls, column) => {
        const name = `${kind}, ${library} with ${urls.length}`
        const open = connect(urls)
        // Wait until the client is connected to every endpoint.
        for (const seen = new Set(); seen.size < urls.length; )
          seen.add((await unary(open, METHODS.range, { key: WATCHED })).header?.memberId)
        const probes: Probe[] = []
        for (const at of [0, 1, 2])
          probes.push(await PREPARE[kind](open, admin, Buffer.from(`${name} ${at}`)))
        return { name, kind, column, probes, errors: [] }
      }),
    ),
  )
  return Promise.all(cells)
}

/** Runs one phase of all probes, and records their errors. */
async function runPhase(
  cells: readonly Cell[],
  phase: keyof Probe,
  withinMs: number,
): Promise<void> {
  const timeout = pause(withinMs).then(() => 'no response')
  const runs = cells.flatMap(({ probes, errors }) =>
    probes.map(async (probe) => {
      const error = await Promise.race([probe[phase]?.().then(() => undefined, String), timeout])
      if (error !== undefined) errors.push(error)
    }),
  )
  await Promise.all(runs)
}

async function play(kind: MemberKind, outage: Outage): Promise<readonly Cell[]> {
  const relays = new PeerRelays()
  onTestFinished(() => relays.close())
  const isPartition = outage.endsWith('partition')
  const cluster = await Cluster.start({
    name: 'outages',
    kinds: [kind, kind, kind],
    ...(isPartition && { adapt: relays.adapt }),
  })
  onTestFinished(() => cluster.destroy())
  const leader = await cluster.leader()
  const member = cluster.members.find((one) => one !== leader) ?? leader
  const others = cluster.members.filter((one) => one !== member)
  const admin = grpcJs([member.clientUrl])
  await unary(admin, METHODS.leaseGrant, { ID: HOLDER, TTL: 600 })
  const cells = await prepareCells(cluster, member, admin)

  const id = await cluster.idOf(member)
  if (isPartition) relays.isolate(member.name, id)
  else if (outage === 'two killed') await Promise.all(others.map((other) => other.kill()))
  else for (const other of others) other.signal('SIGSTOP')
  await untilReady(
    'the member has noticed',
    async () =>
      (await metric(member, 'has_leader')) === 0 &&
      (kind === 'etcd-3.7' || (await metric(member, 'unhealthy')) === 1),
  )
  const isShort = outage === 'short partition'
  const during = runPhase(cells, 'during', isShort ? RECOVERY_MS : LONG_MS)
  await pause(isShort ? SHORT_MS : LONG_MS)
  if (kind === 'ours')
    expect((await metric(member, 'redirected_calls_total')) === 0).toBe(outage === 'two killed')

  if (isPartition) relays.heal()
  else if (outage === 'two killed') for (const other of others) other.start()
  else for (const other of others) other.signal('SIGCONT')
  await Promise.all([during, cluster.healthy()])
  await untilReady('a write succeeds', () => cluster.ctl(['put', `${WATCHED}`, 'value']))
  await cluster.ctl(['lease', 'revoke', `${HOLDER}`])
  await runPhase(cells, 'after', RECOVERY_MS)
  return cells
}

describeWith(
  ['daemon', 'etcdctl', 'etcd-3.7', 'go-client'],
  'calls fare as well as on etcd',
  () => {
    test.each(sampled(OUTAGES))('%s', { timeout: 240_000 }, async (outage) => {
      const plays = [play('etcd-3.7', outage), play('ours', outage)] as const
      // If one fails, the other must still register its cleanups.
      await Promise.allSettled(plays)
      const [etcd, ours] = await Promise.all(plays)
      const successes = ({ probes, errors }: Cell): number => probes.length - errors.length
      const onEtcd = ({ kind, column }: Cell): number =>
        ON_ETCD[kind][OUTAGES.indexOf(outage)]?.[column] ?? 0
      const required = (cell: Cell): number =>
        TRADE_OFFS[`${outage}: ${cell.kind}`]?.[cell.column] ?? onEtcd(cell)
      const textOf = ({ name, errors }: Cell): string => `${name}: ${errors.join('; ')}`
      expect(etcd.filter((cell) => successes(cell) > onEtcd(cell)).map(textOf)).toEqual([])
      expect(ours.filter((cell) => successes(cell) < required(cell)).map(textOf)).toEqual([])
    })
  },
)
