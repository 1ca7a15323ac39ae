// Goal: the same clients are accepted as by etcd 3.5, except for intended differences. Method: try
// every kind of certificate, host, user and path on each port of both programs. The observed
// differences must be exactly those that docs/reference/compatibility.md explains.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { revocationListOf } from '../../../platform/tls/issuer.js'
import { type Knock, knock } from '../support/clients/port-probe.js'
import { temporaryDirectory } from '../support/cluster.js'
import { type MemberKind, MemberProcess } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { inviteVisitors, type Visitors } from '../support/scenarios/tls-clients.js'
import { until, untilReady } from '../support/until.js'

const KINDS = ['etcd-3.5', 'ours'] as const
/** The intended differences, which docs/reference/compatibility.md explains. */
const INTENDED: readonly RegExp[] = [
  // CBC has a history of attacks on its padding.
  /: cipher ECDHE-ECDSA-AES(128|256)-SHA: etcd 200, here refused$/,
  // Browsers send the address like this when the port is 80.
  /^plain, client: host \[::1\]: etcd 421, here 200$/,
  // The peer port serves no client API, as in etcd 3.6.
  /^plain, peer: gRPC: etcd grpc 0, here refused$/,
  // A client whose certificate has no common name is a guest.
  /certificate no common name, .*: etcd refused, here 401$/,
]
/** Configurations with v2 users. */
const WITH_USERS = ['plain', 'trusting', 'hardened']
/** The number of concurrent callers. */
const AT_ONCE = 8
const CIPHERS = [
  ...['ECDHE-ECDSA-AES128-GCM-SHA256', 'ECDHE-ECDSA-AES256-GCM-SHA384'],
  ...['ECDHE-ECDSA-CHACHA20-POLY1305', 'ECDHE-ECDSA-AES128-SHA', 'ECDHE-ECDSA-AES256-SHA'],
  ...['ECDHE-ECDSA-AES128-SHA256', 'ECDHE-ECDSA-AES128-CCM8', 'AES128-SHA', 'AES128-GCM-SHA256'],
]
const HOSTS = [
  ...['good.test', 'good.test:', 'good.test:2379', 'GOOD.test', 'evil.test', 'evil.test:2379'],
  ...['localhost', '127.0.0.1', '::1', '[::1]', '[::1]:2379', 'good.test.evil.test', ''],
]
const PAGES = [
  ...['/health', '/version', '/metrics', '/members', '/raft', '/raft/probing', '/v2/keys/a'],
  ...['/v2/members', '/v2/machines', '/debug/vars', '/debug/pprof/', '/nothing', '/'],
]

const basic = (user: string): string =>
  `Authorization: Basic ${Buffer.from(user).toString('base64')}`

/** A port under test: a member configuration, and one of its URLs. */
interface Door {
  readonly setting: string
  readonly side: 'client' | 'peer' | 'metrics'
}
interface Case extends Door {
  readonly name: string
  readonly how: Knock
}
interface House {
  readonly member: MemberProcess
  readonly urls: Readonly<Record<Door['side'], string>>
}

describeWith(['daemon', 'etcd-3.5'], 'TLS client verification', () => {
  const directory = temporaryDirectory('who-gets-in')
  const houses = new Map<string, House>()
  let visitors: Visitors
  const file = (name: string): string => join(directory, name)

  /** Flags by setting; each has a client port and a peer port to try. */
  function settings(): Readonly<Record<string, readonly string[]>> {
    const own = ['--cert-file', file('server.pem'), '--key-file', file('server.key')]
    const peer = own.map((one) => one.replace(/^--/, '--peer-'))
    const trusted = (name: string): string[] => ['--trusted-ca-file', file(name)]
    const peerTrusted = (name: string): string[] => ['--peer-trusted-ca-file', file(name)]
    const asking = ['--client-cert-auth', '--peer-client-cert-auth']
    return {
      plain: ['--host-whitelist', 'good.test,::1'],
      encrypted: [...own, ...peer],
      trusting: [...own, ...peer, ...trusted('root.pem'), ...peerTrusted('root.pem')],
      hardened: [
        ...[...own, ...peer, ...trusted('root.pem'), ...peerTrusted('root.pem'), ...asking],
        ...['--client-crl-file', file('revoked.der'), '--peer-crl-file', file('revoked.der')],
        ...['--host-whitelist', 'good.test'],
      ],
      named: [
        ...[...own, ...peer, ...trusted('intermediate.pem'), ...peerTrusted('root.pem'), ...asking],
        ...['--client-cert-allowed-hostname', 'good.test', '--peer-cert-allowed-cn', 'good'],
      ],
      automatic: ['--auto-tls', '--peer-auto-tls'],
    }
  }

  async function open(setting: string, kind: MemberKind, flags: readonly string[]): Promise<void> {
    const scheme = setting === 'plain' ? 'http' : 'https'
    const [client, peer, metrics] = [await freePort(), await freePort(), await freePort()]
    const urls = {
      client: `${scheme}://127.0.0.1:${client}`,
      peer: `${scheme}://127.0.0.1:${peer}`,
      metrics: `http://127.0.0.1:${metrics}`,
    }
    const member = new MemberProcess({
      kind,
      name: 'n',
      directory: file(`${setting}-${kind}`),
      clientUrl: urls.client,
      peerUrl: urls.peer,
      flags: [
        ...['--initial-cluster', `n=${urls.peer}`, '--enable-v2=true'],
        ...['--listen-metrics-urls', urls.metrics, ...flags],
      ],
    })
    houses.set(`${setting} ${kind}`, { member, urls })
    member.start()
    const isReady = async (): Promise<boolean> => (await knock(urls.metrics)) === '200'
    await untilReady(`${setting} of ${kind} serves`, isReady, 60_000)
    if (!WITH_USERS.includes(setting)) return
    const how = { shown: visitors.shown.get('good'), host: 'good.test' }
    await until(`${setting} of ${kind} has users`, () => makeUsers(urls.client, how), 60_000)
  }

  /** Creates the v2 users root, and alice, who may read below /a. Guests have no permissions. */
  async function makeUsers(url: string, how: Knock): Promise<boolean> {
    const headers = [basic('root:r')]
    const put = (path: string, content: object): Promise<string> => {
      const body = JSON.stringify(content)
      return knock(url, { ...how, headers, method: 'PUT', path: `/v2/auth${path}`, body })
    }
    await put('/users/root', { user: 'root', password: 'r' })
    const permissions = { kv: { read: ['/a*'], write: [] } }
    await put('/roles/reader', { role: 'reader', permissions })
    await put('/users/alice', { user: 'alice', password: 'a', roles: ['reader'] })
    await put('/roles/guest', { role: 'guest', permissions: { kv: { read: [], write: [] } } })
    await put('/enable', {})
    return (await knock(url, { ...how, path: '/v2/keys/b' })) === '401'
  }

  beforeAll(async () => {
    mkdirSync(directory, { recursive: true })
    visitors = await inviteVisitors()
    const { root, intermediate, server, revokedSerial } = visitors
    writeFileSync(file('root.pem'), root.cert)
    writeFileSync(file('intermediate.pem'), intermediate.cert)
    writeFileSync(file('server.pem'), server.cert)
    writeFileSync(file('server.key'), server.key)
    writeFileSync(file('revoked.der'), await revocationListOf(root, [revokedSerial]))
    await Promise.all(
      Object.entries(settings()).flatMap(([setting, flags]) =>
        KINDS.map((kind) => open(setting, kind, flags)),
      ),
    )
  })
  afterAll(async () => {
    await Promise.all([...houses.values()].map(({ member }) => member.kill()))
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  })

  function cases(): readonly Case[] {
    const all: Case[] = []
    const good = visitors.shown.get('good')
    const add = (setting: string, side: Door['side'], name: string, how: Knock): void => {
      all.push({ setting, side, name, how })
    }
    for (const setting of ['encrypted', 'trusting', 'hardened', 'named', 'automatic'])
      for (const side of ['client', 'peer'] as const)
        for (const [name, shown] of visitors.shown) {
          const path = side === 'client' ? '/health' : '/version'
          add(setting, side, `certificate ${name}`, { shown, path })
          if (setting === 'hardened')
            add(setting, side, `certificate ${name}, TLS 1.2`, { shown, path, version: 'TLSv1.2' })
        }
    for (const ciphers of CIPHERS)
      add('hardened', 'client', `cipher ${ciphers}`, { shown: good, ciphers, version: 'TLSv1.2' })
    for (const setting of ['plain', 'hardened'])
      for (const side of ['client', 'metrics'] as const)
        for (const host of HOSTS) add(setting, side, `host ${host}`, { shown: good, host })
    for (const setting of ['plain', 'hardened'])
      for (const side of ['client', 'peer', 'metrics'] as const) {
        const host = 'good.test'
        for (const path of PAGES) add(setting, side, `page ${path}`, { shown: good, path, host })
        add(setting, side, 'gRPC', { shown: good, isGrpc: true })
      }
    // A password check takes 100 ms, so passwords are tried with only one certificate.
    const users = ['root:r', 'root:x', 'alice:a', 'bob:b'].map((user) => ['root', user] as const)
    const named = ['good', 'root', 'alice', 'no common name'].map((who) => [who, ''] as const)
    for (const setting of WITH_USERS)
      for (const [who, user] of [...named, ...users])
        for (const path of ['/v2/keys/a', '/v2/keys/b', '/v2/auth/users']) {
          const headers = user === '' ? [] : [basic(user)]
          const how = { path, host: 'good.test', headers, shown: visitors.shown.get(who) }
          add(setting, 'client', `user ${user || 'none'}, certificate ${who}, ${path}`, how)
        }
    return all
  }

  /** What each case gets from members of this kind. */
  async function answers(kind: MemberKind, all: readonly Case[]): Promise<readonly string[]> {
    const given: string[] = []
    let next = 0
    const work = async (): Promise<void> => {
      for (let at = next++; at < all.length; at = next++) {
        const one = all[at]
        const url = one && houses.get(`${one.setting} ${kind}`)?.urls[one.side]
        given[at] = one === undefined || url === undefined ? '' : await knock(url, one.how)
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work))
    return given
  }

  test('matches etcd 3.5, except as documented in docs/reference/compatibility.md', async () => {
    const all = cases()
    expect(all.length).toBeGreaterThan(200)
    const [theirs, ours] = [await answers('etcd-3.5', all), await answers('ours', all)]
    const differences = all.flatMap(({ setting, side, name }, at) =>
      theirs[at] === ours[at]
        ? []
        : [`${setting}, ${side}: ${name}: etcd ${theirs[at]}, here ${ours[at]}`],
    )
    expect(differences.filter((one) => !INTENDED.some((pattern) => pattern.test(one)))).toEqual([])
    for (const pattern of INTENDED)
      expect(differences).toContainEqual(expect.stringMatching(pattern))
  })
})
