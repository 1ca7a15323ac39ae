import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'

/**
 * A loopback port that refuses connections. It is the client end of a connection from this process
 * to itself, so no server that asks for a free port gets it, or receives a test's requests.
 */
async function holdPort(): Promise<number> {
  const server = createServer((socket) => void socket.unref())
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  // Without a bind, a later client can get the same source port, and then connects to itself.
  const holder = connect({ port, host: '127.0.0.1', localAddress: '127.0.0.1' })
  await Promise.all([once(holder, 'connect'), once(server, 'connection')])
  server.close()
  holder.unref()
  return holder.localPort ?? 0
}

export const REFUSING_ADDRESS = `127.0.0.1:${await holdPort()}`
export const REFUSING_URL = `http://${REFUSING_ADDRESS}`
