// Goal: a connection to a peer leaves from the address that the member was configured with
// (--experimental-set-member-localaddr). Method: two addresses of loopback.
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { expect, test } from 'vitest'
import { dial } from '../../../../src/net/peer/http/dial.js'

test.skipIf(process.platform !== 'linux')(
  'a peer connection uses the configured local address',
  async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const address = server.address()
    const port = typeof address === 'object' ? address?.port : undefined
    const accepted = once(server, 'connection') as Promise<[Socket]>
    const options = { dialTimeoutMs: 30_000, localAddress: '127.0.0.2' }
    const socket = dial(new URL(`http://127.0.0.1:${port}`), options)
    const [other] = await accepted
    expect(other.remoteAddress).toBe('127.0.0.2')
    socket.destroy()
    other.destroy()
    server.close()
  },
)
