// Goal: HTTP requests of curl, Prometheus and orchestrators get etcd's responses on the client and
// peer ports. Method: the same raw requests to etcd 3.7 and to our member; then two protocols on
// one port, garbage input, ports in use and invalid flags.
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { API_VERSION, SERVER_VERSION } from '../../../../src/base/version.js'
import { exchange, type RawResponse, request } from '../support/clients/raw-http.js'
import { V3Client } from '../support/clients/v3-client.js'
import { Cluster, temporaryDirectory } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { type MemberProcess, OURS } from '../support/member-process.js'
import { plainJson } from '../support/plain-json.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

/** The meaningful headers; the others depend on the HTTP library. */
const HEADERS = [
  'content-type',
  'x-content-type-options',
  'allow',
  'location',
  'x-etcd-cluster-id',
  'access-control-allow-origin',
  'access-control-allow-methods',
  'access-control-allow-headers',
]

function comparable({ status, headers, body }: RawResponse, member: MemberProcess): object {
  const told = HEADERS.filter((name) => headers.has(name)).map((name) => {
    const value = headers.get(name) ?? ''
    return `${name}: ${name === 'x-etcd-cluster-id' ? '<id>' : value}`
  })
  const text = plainJson(body)
    .replaceAll(member.clientUrl, '<client>')
    .replaceAll(member.options.peerUrl, '<peer>')
    .replaceAll(member.name, '<name>')
    .replace(/"id":\d+/g, '"id":<id>')
    .replace(/"Now":"[^"]*"/, '"Now":"<now>"')
  return { status, told, text }
}

const clientRequests: readonly (readonly [target: string, method?: string])[] = [
  ['/nothing'],
  ['/version', 'POST'],
  ['/version', 'PUT'],
  ['/health', 'POST'],
  ['/health', 'DELETE'],
  ['//version'],
  ['/./version'],
  ['/a/../version'],
  ['/version/'],
  ['/anything', 'OPTIONS'],
  ['/debug/vars', 'POST'],
  ['/raft'],
  ['/'],
  ['/v3'],
  ['/v3/'],
  ['/v3', 'POST'],
  ['/config/local/log'],
  ['/debug/nothing'],
  ['/health'],
  ['/health?exclude=NOSPACE&exclude=&serializable=true'],
  ['/health/x'],
  ['/livez?verbose'],
  ['/livez?exclude=serializable_read&verbose'],
  ['/livez/serializable_read?verbose=false'],
  ['/livez/linearizable_read'],
  ['/livez', 'HEAD'],
  ['/readyz'],
  ['/readyz?exclude=nothing'],
  ['/readyz/data_corruption?verbose'],
  ['/readyz/non_learner'],
  ['/readyz/'],
]

const peerRequests: readonly (readonly [target: string, method?: string])[] = [
  ['/members'],
  ['/members', 'POST'],
  ['/members/x'],
  ['/raft/probing'],
  ['/version', 'POST'],
  ['/nothing'],
  ['/health'],
  ['/metrics'],
  ['/v2/members'],
  ['/leases'],
  ['/leases/internal'],
  ['/raft'],
]

describeWith(['daemon', 'etcd-3.7', 'etcdctl'], 'HTTP compatibility with etcd', () => {
  let theirs: Cluster
  let ours: Cluster
  logsOnFailure(() => ours)

  beforeAll(async () => {
    theirs = await Cluster.start({ name: 'http-etcd', kinds: ['etcd-3.7'] })
    ours = await Cluster.start({ name: 'http-ours', kinds: ['ours'] })
  })
  afterAll(async () => {
    await theirs?.destroy()
    await ours?.destroy()
  })

  const memberOf = (cluster: Cluster): MemberProcess => {
    const [member] = cluster.members
    if (member === undefined) throw new Error('no member')
    return member
  }

  describe('client port', () => {
    for (const [target, method = 'GET'] of clientRequests) {
      test(`${method} ${target}`, async () => {
        const [a, b] = await Promise.all(
          [theirs, ours].map(async (cluster) => {
            const member = memberOf(cluster)
            return comparable(await request(member.clientUrl, target, { method }), member)
          }),
        )
        expect(b).toEqual(a)
      })
    }

    test('/version, /health, /livez and /readyz have the bodies of etcd', async () => {
      const { clientUrl } = memberOf(ours)
      const bodies = await Promise.all(
        ['/version', '/health', '/livez', '/readyz', '/readyz/linearizable_read'].map(
          async (target) => {
            const { status, headers, body } = await request(clientUrl, target)
            return [status, headers.get('content-type'), body]
          },
        ),
      )
      const text = 'text/plain; charset=utf-8'
      expect(bodies).toEqual([
        [
          200,
          'application/json',
          `{"etcdserver":"${SERVER_VERSION}","etcdcluster":"${API_VERSION}.0","storage":"${API_VERSION}.0"}`,
        ],
        [200, text, '{"health":"true","reason":""}'],
        [200, text, 'ok\n'],
        [200, text, 'ok\n'],
        [200, text, 'ok\n'],
      ])
      const { body } = await request(clientUrl, '/readyz?verbose')
      expect(body.split('\n').sort()).toContain('[+]linearizable_read ok')
    })

    test('/debug/vars has what etcd publishes', async () => {
      const [a, b] = await Promise.all(
        [theirs, ours].map(async (cluster) => {
          const { clientUrl } = memberOf(cluster)
          const { status, headers, body } = await request(clientUrl, '/debug/vars')
          const vars = JSON.parse(body)
          const raft = vars['raft.status']
          expect(Object.keys(raft.progress)).toEqual([raft.id])
          const [progress] = Object.values<object>(raft.progress)
          const names = [vars, raft, progress].map((part) => Object.keys(part ?? {}).sort())
          return [status, headers.get('content-type'), raft.raftState, names]
        }),
      )
      expect(b).toEqual(a)
    })
  })

  /**
   * etcd's peer port leaves the connection open after its response, despite `Connection: close`.
   */
  describe('peer port', () => {
    for (const [target, method = 'GET'] of peerRequests) {
      test(`${method} ${target}`, async () => {
        const [a, b] = await Promise.all(
          [theirs, ours].map(async (cluster) => {
            const member = memberOf(cluster)
            return comparable(
              await request(member.options.peerUrl, target, { method, idleMs: 700 }),
              member,
            )
          }),
        )
        expect(b).toEqual(a)
      })
    }
  })

  test('gRPC and HTTP/1 are served on one port at the same time', async () => {
    const { clientUrl } = memberOf(ours)
    const client = new V3Client(clientUrl)
    try {
      const both = Array.from({ length: 20 }, async (_, at) => {
        await client.put(`both/${at}`, 'x')
        return (await request(clientUrl, '/health')).status
      })
      expect(new Set(await Promise.all(both))).toEqual(new Set([200]))
    } finally {
      client.close()
    }
  })

  test('garbage and partial requests do not affect other clients', async () => {
    const { clientUrl, options } = memberOf(ours)
    const client = new V3Client(clientUrl)
    try {
      const noise = Uint8Array.from({ length: 4096 }, (_, at) => (at * 197 + 13) % 256)
      const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'
      const all = [clientUrl, options.peerUrl].flatMap((url) =>
        [noise, preface, `${preface}\xff\xff\xff garbage`, 'GET / HT', '\x16\x03\x01\x02'].map(
          (bytes) => exchange(url, bytes, 1000),
        ),
      )
      for (let at = 0; at < 10; at += 1) await client.put(`calm/${at}`, 'x')
      await Promise.all(all)
      expect((await request(clientUrl, '/health')).status).toBe(200)
      expect((await request(options.peerUrl, '/raft/probing')).status).toBe(200)
      expect(memberOf(ours).isRunning).toBe(true)
    } finally {
      client.close()
    }
  })
})

describeWith(['daemon', 'etcd-3.7', 'etcdctl'], 'the host whitelist', () => {
  test("rejects unlisted hosts with etcd's response, and allows the listed one", async () => {
    const flags = ['--host-whitelist', 'good.example']
    const clusters: Cluster[] = []
    try {
      for (const kind of ['etcd-3.7', 'ours'] as const) {
        const cluster = new Cluster({ name: `whitelist-${kind}`, flags })
        clusters.push(cluster)
        await cluster.startAll([kind])
      }
      const answers = await Promise.all(
        clusters.map(async ({ members: [member] }) => {
          if (member === undefined) throw new Error('no member')
          await untilReady(`${member.name} serves`, async () => {
            const health = await request(member.clientUrl, '/health', { host: 'good.example' })
            return health.status === 200
          })
          const refused = await request(member.clientUrl, '/version', { host: 'evil.example:1' })
          const good = await request(member.clientUrl, '/version', { host: 'good.example:99' })
          return [comparable(refused, member), good.status]
        }),
      )
      expect(answers[1]).toEqual(answers[0])
      expect(answers[1]?.[1]).toBe(200)
    } finally {
      await Promise.all(clusters.map((cluster) => cluster.destroy()))
    }
  })
})

describeWith(['daemon'], 'a failed start', () => {
  const run = (flags: readonly string[]): { text: string; status: number | null } => {
    const [program, ...first] = OURS
    const cwd = temporaryDirectory('refused')
    const { stdout, stderr, status } = spawnSync(program, [...first, ...flags], {
      cwd,
      encoding: 'utf8',
      timeout: 20_000,
    })
    rmSync(cwd, { recursive: true, force: true })
    return { text: stdout + stderr, status }
  }

  for (const which of ['client', 'peer'] as const) {
    test(`exits with code 1 and the reason if the ${which} port is in use`, async () => {
      const holder = createServer()
      await new Promise<void>((resolve) => holder.listen(0, '127.0.0.1', resolve))
      try {
        const address = holder.address()
        const taken = typeof address === 'object' && address !== null ? address.port : 0
        const free = 'http://127.0.0.1:0'
        const url = `http://127.0.0.1:${taken}`
        const [client, peer] = which === 'client' ? [url, free] : [free, url]
        const { text, status } = run([
          ...['--listen-client-urls', client, '--advertise-client-urls', 'http://127.0.0.1:1'],
          ...['--listen-peer-urls', peer],
        ])
        expect(text).toMatch(/address already in use/)
        expect(text).toContain(`127.0.0.1:${taken}`)
        expect(status).toBe(1)
      } finally {
        holder.close()
      }
    })
  }

  test('exits with code 2 and names an unknown flag', () => {
    const { text, status } = run(['--no-such-flag'])
    expect(text).toContain('flag provided but not defined: -no-such-flag')
    expect(status).toBe(2)
  })

  test('exits with code 1 and explains conflicting flags', () => {
    const { text, status } = run(['--initial-cluster', 'other=http://127.0.0.1:1'])
    expect(text).toContain(`couldn't find local name`)
    expect(status).toBe(1)
  })
})
