// Goal: a joining member sends no gRPC to a peer port, whose member would log it as a rejected connection. Method: a server
// that responds like the peer port of a member without data, and records what is not HTTP/1.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { NetworkCluster } from '../../src/join/network-cluster.js'
import { networkJoinPorts } from '../../src/join/network-join.js'

test.each([
  ['is not tried as a client URL if it is known to be a peer URL', true],
  ['is tried as a client URL otherwise', false],
])('a URL of --join without a member list %s', async (_, isKnown) => {
  let hasSeenGrpc = false
  const server = createServer((_request, response) => response.writeHead(503).end())
  server.on('clientError', (_error, socket) => {
    hasSeenGrpc = true
    socket.destroy()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const cluster = new NetworkCluster({
    urls: [url],
    knownPeerUrls: isKnown ? [url] : [],
    ownClientUrls: [],
    proof: 'none',
    login: undefined,
    peerUrlOf: (address) => address,
    tlsOf: () => undefined,
    ports: networkJoinPorts({ dialTimeoutMs: 2000, timeoutMs: 2000 }, async () => true),
    contact: { isInContact: async () => false },
    mayJoin: async () => true,
  })
  onTestFinished(async () => {
    await cluster.close()
    server.close().closeAllConnections()
  })
  await expect(cluster.view()).rejects.toMatchObject({
    kind: 'wait',
    message: expect.stringContaining(url),
  })
  await expect.poll(() => hasSeenGrpc).toBe(!isKnown)
})
