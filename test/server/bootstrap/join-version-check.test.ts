// Goal: a second member can join a first one that has no quorum without it. Method: a server that
// reports its version, and never responds to requests that need a quorum.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import type { Log } from '../../../src/ports/log.js'
import { isJoinableVersion } from '../../../src/server/bootstrap/join-version-check.js'

const silent = { warn: () => undefined } as unknown as Log

test('the version check does not wait for a response that needs the joining member', async () => {
  const server = createServer((request, response) => {
    if (request.url === '/version') response.end('{"etcdserver":"3.5.9","etcdcluster":"3.5.0"}')
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const founder = { id: memberId(1n), peerUrls: [url], isLearner: false, name: 'a', clientUrls: [] }
  const calls = { dialTimeoutMs: 60_000, timeoutMs: 60_000 }
  try {
    expect(await isJoinableVersion([founder], calls, silent)).toBe(true)
  } finally {
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  }
})
