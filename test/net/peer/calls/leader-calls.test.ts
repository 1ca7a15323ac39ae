/**
 * Goal: peer calls parse etcd's responses and map its errors. Method: a server with fixed
 * responses.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { leaseId, memberId } from '../../../../src/base/ids.js'
import {
  fetchDowngradeEnabled,
  fetchMembers,
  fetchVersion,
  type UrlFailure,
} from '../../../../src/net/peer/calls/cluster-discovery.js'
import {
  getHashKV,
  LEASE_BATCH_PATH,
  LeaseBatchRequest,
  LeaseBatchResponse,
  LeaseInternalRequest,
  LeaseInternalResponse,
  PROMOTION_DENIED,
  postLeaseBatch,
  postLeaseKeepAlive,
  postLeaseTimeToLive,
  postPromote,
} from '../../../../src/net/peer/calls/leader-calls.js'
import { PeerAgent } from '../../../../src/net/peer/http/dial.js'
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseTimeToLiveResponse,
} from '../../../../src/wire/rpc.js'

type Respond = (response: ServerResponse, body: Buffer) => void

let server: Server
let url = ''
let seen: { readonly request: IncomingMessage; readonly body: Buffer } | undefined
let respond: Respond = (response) => response.end()
const DEAD = 'http://127.0.0.1:1'
/** For calls that get a response, even on a machine that stalls. */
const options = { dialTimeoutMs: 10_000, timeoutMs: 10_000 }
/** For calls that are expected to time out. */
const impatient = { dialTimeoutMs: 500, timeoutMs: 300 }

beforeAll(async () => {
  server = createServer((request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const body = Buffer.concat(chunks)
      seen = { request, body }
      respond(response, body)
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})
afterAll(() => {
  server.close()
  server.closeAllConnections()
})
beforeEach(() => {
  seen = undefined
})

const text =
  (status: number, body: string | Uint8Array, headers: Record<string, string> = {}): Respond =>
  (response) => {
    response.writeHead(status, headers)
    response.end(body)
  }

describe('discovery', () => {
  test('fetches members with 64-bit ids from the first URL that responds', async () => {
    const json =
      '[{"id":14553190815069698650,"peerURLs":["http://a:1"],"name":"n","clientURLs":[]}]\n'
    respond = text(200, json, { 'X-Etcd-Cluster-ID': 'cdf818194e3a8c32' })
    const failures: UrlFailure[] = []
    const cluster = await fetchMembers([DEAD, url], options, (failure) => failures.push(failure))
    expect(cluster).toEqual({ clusterId: 0xcdf818194e3a8c32n, membersJson: json, url })
    expect(failures).toEqual([
      { address: `${DEAD}/members`, error: 'dial tcp 127.0.0.1:1: connect: connection refused' },
    ])
  })

  test.each([
    ['without a cluster id', text(200, '[]')],
    ['in invalid JSON', text(200, '[{', { 'X-Etcd-Cluster-ID': '1' })],
    ['from a member that just started', text(200, '[]', { 'X-Etcd-Cluster-ID': '1' })],
    ['that are not a list', text(200, '{}', { 'X-Etcd-Cluster-ID': '1' })],
    ['with an error status', text(404, 'x', { 'X-Etcd-Cluster-ID': '1' })],
    [
      'in a response that never ends',
      (response: ServerResponse) => void response.writeHead(200).flushHeaders(),
    ],
    [
      'in an oversized response',
      text(200, `[${' '.repeat(2 << 20)}]`, { 'X-Etcd-Cluster-ID': '1' }),
    ],
  ])('rejects members %s', async (_, answer) => {
    respond = answer
    const failures: UrlFailure[] = []
    const found = await fetchMembers([url], impatient, (failure) => failures.push(failure))
    expect(found).toBeUndefined()
    expect(failures).toHaveLength(1)
  })

  test('fetches versions', async () => {
    respond = text(200, '{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}')
    expect(await fetchVersion([url], options)).toEqual({
      etcdserver: '3.4.23',
      etcdcluster: '3.4.0',
    })
    expect(seen?.request.url).toBe('/version')
    respond = text(200, '{"etcdserver":"3.4.23"}')
    expect(await fetchVersion([url], options)).toBeUndefined()
  })

  test('fetches the downgrade status, which is unknown before etcd 3.5', async () => {
    respond = text(200, 'true')
    expect(await fetchDowngradeEnabled([url], options)).toBe(true)
    respond = text(200, 'false')
    expect(await fetchDowngradeEnabled([url], options)).toBe(false)
    respond = text(404, '404 page not found\n')
    expect(await fetchDowngradeEnabled([url], options)).toBeUndefined()
  })
})

describe('a lease call to the leader', () => {
  const lease = leaseId(0x7000000000000001n)

  test('returns the renewed TTL from the first URL that responds', async () => {
    respond = text(200, LeaseKeepAliveResponse.encode({ ID: lease, TTL: 60 }))
    expect(await postLeaseKeepAlive([DEAD, url], lease, options)).toBe(60)
    expect(seen?.request).toMatchObject({ method: 'POST', url: '/leases' })
    expect(seen?.request.headers['content-type']).toBe('application/protobuf')
    expect(LeaseKeepAliveRequest.decode(seen?.body ?? Buffer.alloc(0)).ID).toBe(lease)
  })

  test.each([
    ['LEASE_NOT_FOUND', text(404, 'lease not found\n')],
    ['TIMEOUT', text(408, 'waiting for node to catch up its applied index has timed out\n')],
    ['TIMEOUT', () => undefined],
    ['INTERNAL', text(400, 'not a primary lessor\n')],
    ['INTERNAL', text(200, LeaseKeepAliveResponse.encode({ ID: leaseId(5n), TTL: 60 }))],
    ['INTERNAL', text(200, '\x0f\x0f')],
  ])('fails with %s', async (code, answer) => {
    respond = answer
    const callOptions = code === 'TIMEOUT' ? impatient : options
    await expect(postLeaseKeepAlive([url], lease, callOptions)).rejects.toMatchObject({ code })
  })

  test('reuses a pooled connection, and retries if the leader has closed it', async () => {
    const pool = new PeerAgent(options)
    onTestFinished(() => pool.destroy())
    const renew = text(200, LeaseKeepAliveResponse.encode({ ID: lease, TTL: 60 }))
    const sockets: unknown[] = []
    respond = (response, body) => {
      if (sockets.push(response.socket) === 2) response.socket?.resetAndDestroy()
      else renew(response, body)
    }
    expect(await postLeaseKeepAlive([url], lease, { ...options, pool })).toBe(60)
    expect(await postLeaseKeepAlive([url], lease, { ...options, pool })).toBe(60)
    expect(sockets.map((socket) => socket === sockets[0])).toEqual([true, true, false])
  })

  test('fails with NO_LEADER when there is no member to ask', async () => {
    await expect(postLeaseKeepAlive([], lease, options)).rejects.toMatchObject({
      code: 'NO_LEADER',
    })
  })

  test('returns the remaining TTL', async () => {
    const response = LeaseTimeToLiveResponse.create({ ID: lease, TTL: 5, grantedTTL: 10 })
    respond = text(200, LeaseInternalResponse.encode({ response }))
    const left = await postLeaseTimeToLive([url], { ID: lease, keys: true }, options)
    expect(left).toMatchObject({ TTL: 5, grantedTTL: 10 })
    expect(seen?.request.url).toBe('/leases/internal')
    const asked = LeaseInternalRequest.decode(seen?.body ?? Buffer.alloc(0))
    expect(asked.request).toEqual({ ID: lease, keys: true })
  })
})

describe('a promotion at the leader', () => {
  const learner = memberId(14553190815069698650n)

  test('sends the learner id in decimal, and returns the member list as JSON', async () => {
    respond = text(200, '[{"id":14553190815069698650}]')
    expect(await postPromote([url], learner, options)).toBe('[{"id":14553190815069698650}]')
    expect(seen?.request.url).toBe('/members/promote/14553190815069698650')
    expect(seen?.request.headers).not.toHaveProperty('authorization')
  })

  test("forwards the caller's token", async () => {
    respond = text(200, '[]')
    await postPromote([url], learner, { ...options, token: 'abc.7' })
    expect(seen?.request.headers.authorization).toBe('abc.7')
  })

  test.each([
    ['MEMBER_NOT_FOUND', text(404, 'membership: ID not found\n')],
    ['MEMBER_NOT_LEARNER', text(412, 'membership: can only promote a learner member\n')],
    [
      'LEARNER_NOT_READY',
      text(412, 'etcdserver: can only promote a learner member which is in sync with leader\n'),
    ],
    ['PERMISSION_DENIED', text(403, `${PROMOTION_DENIED}\n`)],
    ['INTERNAL', text(403, 'Forbidden\n')],
    ['TIMEOUT', text(408, 'x')],
    ['INTERNAL', text(500, '{"message":"Internal Server Error"}')],
  ])('fails with %s', async (code, answer) => {
    respond = answer
    await expect(postPromote([url], learner, options)).rejects.toMatchObject({ code })
  })
})

describe('the hash of another member', () => {
  const asked = { ...options, clusterIdText: 'abc' }

  test('is requested by a GET with a body', async () => {
    respond = text(
      200,
      '{"header":{"cluster_id":14553190815069698650,"revision":9},"hash":4294967295,"compact_revision":3,"hash_revision":8}',
    )
    expect(await getHashKV([url], 8, asked)).toEqual({
      hash: 4294967295,
      revision: 9,
      compactRevision: 3,
      hashRevision: 8,
    })
    expect(seen?.body.toString()).toBe('{"revision":8}')
    expect(seen?.request.headers['x-etcd-cluster-id']).toBe('abc')
  })

  test('has zeros for omitted fields', async () => {
    respond = text(200, '{"header":{"revision":1},"hash":7}')
    expect(await getHashKV([url], 0, asked)).toMatchObject({ compactRevision: 0, hashRevision: 0 })
  })

  test.each([
    ['COMPACTED', text(400, 'mvcc: required revision has been compacted\n')],
    ['FUTURE_REVISION', text(400, 'mvcc: required revision is a future revision\n')],
    ['CLUSTER_ID_MISMATCH', text(412, 'cluster ID mismatch\n')],
    ['INTERNAL', text(400, 'error reading body\n')],
    ['INTERNAL', text(200, 'no json')],
  ])('fails with %s', async (code, answer) => {
    respond = answer
    await expect(getHashKV([url], 1, asked)).rejects.toMatchObject({ code })
  })
})

test('a batch of renewals returns the TTLs, or that the leader lacks the endpoint', async () => {
  const ids = [leaseId(1n), leaseId(-2n)]
  respond = (response, body) => {
    const leases = LeaseBatchRequest.decode(body).leases.map(({ ID }, TTL) =>
      LeaseKeepAliveResponse.create({ ID, TTL }),
    )
    response.end(LeaseBatchResponse.encode({ leases }))
  }
  const endpoint = { path: LEASE_BATCH_PATH, response: LeaseBatchResponse }
  expect(await postLeaseBatch([url], endpoint, ids, options)).toEqual(
    new Map(ids.map((ID, TTL) => [ID, { ID, TTL }])),
  )
  respond = (response) => response.writeHead(404).end('404 page not found\n')
  expect(await postLeaseBatch([url], endpoint, ids, options)).toBe('unsupported')
})
