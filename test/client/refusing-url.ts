import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'

/**
 * A loopback port that refuses connections. It is the client end of a connection from this process
 * to itself, so nothing else can listen there or receive a test's requests.
 */
async function holdPort(): Promise<number> {
  const server = createServer((socket) => void socket.unref())
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const holder = connect((server.address() as AddressInfo).port, '127.0.0.1')
  await Promise.all([once(holder, 'connect'), once(server, 'connection')])
  server.close()
  holder.unref()
  return holder.localPort ?? 0
}

export const REFUSING_ADDRESS = `127.0.0.1:${await holdPort()}`
export const REFUSING_URL = `http://${REFUSING_ADDRESS}`
