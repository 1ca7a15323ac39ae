// Goal: a connection to a peer leaves from the address that the member was configured with
// (--experimental-set-member-localaddr), and names its server as Go does. Method: two addresses of loopback.

import { once } from 'node:events'
import { createServer, type LookupFunction, Socket } from 'node:net'
import { type ConnectionOptions, TLSSocket } from 'node:tls'
import { expect, test, vi } from 'vitest'
import { dial } from '../../../../src/net/peer/http/dial.js'
import { parseDialUrl } from '../../../../src/net/peer/http/dial-url.js'

test.skipIf(process.platform !== 'linux')(
  'a peer connection uses the configured local address',
  async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const address = server.address()
    const port = typeof address === 'object' ? address?.port : undefined
    const accepted = once(server, 'connection') as Promise<[Socket]>
    const options = { dialTimeoutMs: 30_000, localAddress: '127.0.0.2' }
    const socket = dial(parseDialUrl(`http://127.0.0.1:${port}`), options)
    const [other] = await accepted
    expect(other.remoteAddress).toBe('127.0.0.2')
    socket.destroy()
    other.destroy()
    server.close()
  },
)

test.each([
  ['a.example.', 'a.example'],
  ['etcd.1', 'etcd.1'],
  ['127.0.0.1', undefined],
  ['[fe80::1%25lo]', undefined],
])('the TLS server name of %s is %s', (host, servername) => {
  const connectTls = vi.fn((_options: ConnectionOptions) => new TLSSocket(new Socket()))
  dial(parseDialUrl(`https://${host}:1`), { dialTimeoutMs: 30_000, connectTls }).destroy()
  expect(connectTls.mock.calls.map(([options]) => options.servername)).toEqual([servername])
})

test('a name is resolved in every address family, whatever the interfaces have', async () => {
  const lookup = vi.fn<LookupFunction>((_host, _options, done) => done(new Error('none'), []))
  const socket = dial(parseDialUrl('http://a.invalid:1'), { dialTimeoutMs: 30_000, lookup })
  await once(socket, 'error')
  expect(lookup.mock.calls.map(([, { hints }]) => hints)).toEqual([0])
})
