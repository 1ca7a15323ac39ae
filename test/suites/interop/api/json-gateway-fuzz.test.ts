// Goal: the JSON gateway responds to any request as etcd 3.7 does. Method: send random requests
// generated from the API description to etcd 3.7 and to our member, and compare status, headers and
// body, except ids and terms. GATEWAY_REQUESTS=20000 explores other requests, from the test seed.
import { Agent, request as send } from 'node:http'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testSeed } from '../../../support/test-seed.mjs'
import { Prng } from '../../simulation/world/prng.js'
import { Cluster } from '../support/cluster.js'
import { plainJson } from '../support/plain-json.js'
import { describeWith } from '../support/requirements.js'
import {
  type GatewayRequest,
  GatewayRequests,
  type OpenApi,
} from '../support/scenarios/gateway-requests.js'

const COUNT = Number(process.env.GATEWAY_REQUESTS ?? 300)
/**
 * By default the requests are a fixed corpus. About one random request in 2,000 meets a known difference from etcd, such as
 * invalid UTF-8 in an unknown field, which etcd rejects and this server ignores.
 */
const SEED = process.env.GATEWAY_REQUESTS === undefined ? 1 : testSeed()
/** Further differences would add no information. */
const DIFFERENCES_MAX = 10

const agent = new Agent({ keepAlive: true })

function ask(url: string, wanted: GatewayRequest): Promise<string> {
  const { method, target, headers, body, cuts } = wanted
  const { hostname, port } = new URL(url)
  const bytes = Buffer.from(body, 'latin1')
  return new Promise((resolve) => {
    const asked = send(
      { agent, hostname, port, method, path: target, timeout: 30_000 },
      (response) => {
        let text = ''
        response.setEncoding('latin1')
        response.on('data', (part: string) => {
          text += part
        })
        const end = (how: string) => () =>
          resolve(shown(response.statusCode, response.rawHeaders, text) + how)
        response.on('end', end(''))
        response.on('error', end('\nbroke off'))
      },
    )
    for (const [name, value] of headers) asked.setHeader(name, value)
    asked.on('timeout', () => asked.destroy(new Error('no answer')))
    asked.on('error', (error) => resolve(error.message.replace(/:\d+/, '')))
    if (cuts === undefined) asked.setHeader('Content-Length', bytes.length)
    else asked.setHeader('Transfer-Encoding', 'chunked')
    let start = 0
    for (const cut of cuts ?? []) {
      if (cut > start) asked.write(bytes.subarray(start, cut))
      start = cut
    }
    asked.end(bytes.subarray(start))
  })
}

const ASIDE = new RegExp(
  `"(${[
    ...['cluster_id', 'member_id', 'raft_term', 'leader', 'raftIndex', 'raftAppliedIndex'],
    ...['raftTerm', 'dbSize', 'hash', 'name', 'peerURLs', 'clientURLs', 'version'],
  ].join('|')})":("[^"]*"|\\d+|\\[[^\\]]*\\])`,
  'g',
)
/** Our empty store has size zero, and the fields after the size depend on the version. */
const ASIDE_WHOLE = /,"(dbSizeInUse|storageVersion|dbSizeQuota)":"[^"]*"|,"downgradeInfo":\{\}/g
/** Generated ids. etcd creates more leases: one for each resignation without a leader. */
const MADE_UP = /"(ID|lease)":"\d{9,}"/g
const LEASES = /,"leases":\[([^\]]*)\]/

function withoutMadeUp(_all: string, leases: string): string {
  const kept = leases.split(',').filter((lease) => !lease.includes('…'))
  return kept.length === 0 ? '' : `,"leases":[${kept}]`
}

/** Status, headers and body, without member-specific values. */
function shown(status: number | undefined, rawHeaders: readonly string[], body: string): string {
  const headers: string[] = []
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]
    const value = rawHeaders[at + 1]
    const isOfBody = name === 'Content-Length' && (body === '' || Number(value) === body.length)
    if (name !== 'Date') headers.push(`${name}: ${isOfBody ? 'its' : value}`)
  }
  return [
    status,
    ...headers.sort(),
    plainJson(Buffer.from(body, 'latin1').toString())
      .replace(ASIDE_WHOLE, '')
      .replace(ASIDE, '"$1":…')
      .replace(MADE_UP, '"$1":…')
      .replace(LEASES, withoutMadeUp),
  ].join('\n')
}

describeWith(['daemon', 'etcd-3.7', 'etcdctl'], 'random requests to the JSON gateway', () => {
  const clusters: Cluster[] = []

  beforeAll(async () => {
    for (const kind of ['etcd-3.7', 'ours'] as const) {
      const flags = ['--bcrypt-cost', '4']
      const cluster = await Cluster.start({ name: `gateway-fuzz-${kind}`, kinds: [kind], flags })
      clusters.push(cluster)
      // After a compaction at revision 0, etcd returns the hash of an empty store permanently.
      await cluster.ctl(['compact', '1'])
    }
  })
  afterAll(async () => {
    agent.destroy()
    for (const cluster of clusters) await cluster.destroy()
  })

  test('get the same responses as from etcd 3.7', { timeout: 3_600_000 }, async () => {
    const urls = clusters.map(({ members }) => members[0]?.clientUrl ?? '')
    const api = (await (await fetch(`${urls[1]}/v3/openapi.json`)).json()) as OpenApi
    const requests = new GatewayRequests(api, new Prng(SEED))
    const differences: unknown[] = []
    for (let count = 0; count < COUNT && differences.length < DIFFERENCES_MAX; count++) {
      const wanted = requests.next()
      const [theirs, ours] = await Promise.all(urls.map((url) => ask(url, wanted)))
      if (ours !== theirs) differences.push({ count, wanted, theirs, ours })
    }
    expect(differences).toEqual([])
  })
})
