// Goal: the peer port blames the caller only for a body that cannot be decoded, and serves no
// half-replayed member list. Method: requests over loopback,
// with a mock member that throws whenever it is used.
import { once } from 'node:events'
import { createServer, type IncomingMessage, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { clusterId, memberId } from '../../../src/base/ids.js'
import type { Member } from '../../../src/member/member.js'
import { LEASE_BATCH_PATH } from '../../../src/net/peer/calls/leader-calls.js'
import { PeerRoutes } from '../../../src/server/peer-port/peer-routes.js'
import { KeptLog } from '../../join/test-cluster.js'
import { optionsWith } from '../../member/options-with.js'

const HASH_PATH = '/members/hashkv'
const BROKEN_MEMBER = {
  id: memberId(1n),
  clusterId: clusterId(1n),
  get isLeader(): boolean {
    throw new TypeError('a bug')
  },
  get store(): Member['store'] {
    throw new TypeError('a bug')
  },
} as Member

async function send(path: string, body: string, member = BROKEN_MEMBER) {
  const log = new KeptLog()
  const routes = new PeerRoutes(optionsWith({ member, log, forcedRemovals: '' }))
  const server = createServer((incoming, response) => routes.handle(incoming, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`
  const method = path.startsWith('/members') ? 'GET' : 'POST'
  const sent = request(url, { method, agent: false, headers: { 'content-length': body.length } })
  const status = await once(sent.end(body), 'response').then(
    ([response]) => (response as IncomingMessage).resume().statusCode,
    () => 'closed',
  )
  return { status, logged: log.lines }
}

test.each([
  ['/leases', '\x08'],
  [LEASE_BATCH_PATH, '\x0a\x05'],
  ['/leases/internal', '\x0a\x05'],
  ['/leases/internal', ''],
  [HASH_PATH, '{'],
  [HASH_PATH, 'null'],
  [HASH_PATH, '{"revision":1.5}'],
])('%s rejects the body %j', async (path, body) => {
  expect(await send(path, body)).toEqual({ status: 400, logged: [] })
})

test.each([
  ['/leases', '\x08\x01'],
  [LEASE_BATCH_PATH, ''],
  ['/leases/internal', '\x0a\x00'],
  [HASH_PATH, '{}'],
])('%s logs a failure of the member itself', async (path, body) => {
  const logged = ['failed to respond to a peer']
  expect(await send(path, body)).toEqual({ status: 'closed', logged })
})

test.each([
  [8, [], 503],
  [8, ['http://a:2379'], 200],
  [9, [], 200],
])('at entry %i of 9, a list with the client URLs %j gets status %i', async (appliedIndex, clientUrls, status) => {
  const listed = { id: memberId(2n), name: 'a', peerUrls: [], clientUrls, isLearner: false }
  const membership = { members: () => [listed] }
  const state = { appliedIndex, committedIndex: 9, membership }
  const member = Object.assign(Object.create(BROKEN_MEMBER), state)
  expect(await send('/members', '', member)).toEqual({ status, logged: [] })
})
