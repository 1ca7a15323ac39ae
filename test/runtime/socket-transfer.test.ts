// Goal: an accepted connection is transferred over a channel, and the sender keeps nothing of it.
// Method: a channel from this thread to itself, real sockets, and a response that only the receiver
// can send.
import { connect, createServer, type Server, type Socket } from 'node:net'
import { afterEach, expect } from 'vitest'
import { receiveSockets, SocketChannel } from '../../src/runtime/socket-transfer.js'
import { unixTest } from '../support/systems.js'

const open: { destroy(): void }[] = []
const servers: Server[] = []
afterEach(() => {
  for (const end of open.splice(0)) end.destroy()
  for (const server of servers.splice(0)) server.close()
})

async function openLine(onSocket: Parameters<typeof receiveSockets>[1]): Promise<SocketChannel> {
  const line = await new Promise<SocketChannel>((resolve, reject) => {
    const made: SocketChannel = new SocketChannel(() => resolve(made), reject)
    open.push(receiveSockets(made.address, onSocket))
  })
  open.push({ destroy: () => line.close() })
  return line
}

/**
 * Sends these strings to a server that transfers its connections over `line`, and returns the
 * responses.
 */
async function askThrough(
  line: SocketChannel,
  texts: readonly string[],
): Promise<readonly string[]> {
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    // The id is the client's port, so that the receiver can check it against the socket.
    const id = 0xffff_0000 + (socket.remotePort ?? 0)
    expect(line.send(socket, id, (error) => expect(error).toBeUndefined())).toBe(true)
  })
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as { port: number }
  return await Promise.all(
    texts.map(
      (text) =>
        new Promise<string>((resolve, reject) => {
          const client = connect(port, '127.0.0.1', () => client.end(text))
          open.push(client)
          let answer = ''
          client.on('data', (chunk) => {
            answer += chunk.toString()
          })
          client.once('end', () => resolve(answer))
          client.once('error', reject)
        }),
    ),
  )
}

unixTest('each socket arrives with its id, and the receiver can respond on it', async () => {
  const line = await openLine((id, socket) => {
    if (socket === undefined || id !== 0xffff_0000 + (socket.remotePort ?? 0)) {
      socket?.end('wrong id')
      return
    }
    socket.on('data', (chunk) => socket.write(`received ${chunk.toString()}`))
    socket.on('end', () => socket.end())
    socket.resume()
  })
  const texts = Array.from({ length: 20 }, (_, at) => `text ${at}`)
  expect(await askThrough(line, texts)).toEqual(texts.map((text) => `received ${text}`))
})

unixTest('a closed channel accepts no socket, and leaves it open', async () => {
  const line = await openLine(() => undefined)
  line.close()
  const server = createServer()
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as { port: number }
  const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve))
  open.push(connect(port, '127.0.0.1'))
  const socket = await accepted
  open.push(socket)
  expect(line.send(socket, 1, () => undefined)).toBe(false)
  expect(socket.destroyed).toBe(false)
})
