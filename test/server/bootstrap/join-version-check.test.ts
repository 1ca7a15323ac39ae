// Goal: a second member joins a first one that can confirm nothing without it. Method: a server that answers for its
// version, and is silent when it is asked for what needs a quorum.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { memberId } from '../../../src/base/ids.js'
import type { Log } from '../../../src/ports/log.js'
import { isJoinableVersion } from '../../../src/server/bootstrap/join-version-check.js'

const silent = { warn: () => undefined } as unknown as Log

test('does not wait for an answer that the running member cannot give without this one', async () => {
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
