import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { PassThrough, type Readable } from 'node:stream'

/** A loopback relay between a client and a member, which can disconnect them. */
export interface TcpRelay {
  readonly url: string
  /** Closes all connections, but accepts new ones. */
  readonly cut: () => void
  /** While hung, connections stay open but client data is not forwarded. */
  readonly setHung: (isHung: boolean) => void
  /** Closes all connections, and forwards new ones to another member. */
  readonly switchTo: (memberUrl: string) => void
  /** While closed, new connections are refused. */
  readonly setOpen: (isOpen: boolean) => Promise<void>
  readonly stop: () => Promise<void>
}

function delayed(socket: Socket, delayMs: number): Readable {
  if (delayMs === 0) return socket
  const late = new PassThrough()
  socket.on('data', (chunk) => setTimeout(() => late.write(chunk), delayMs))
  socket.on('end', () => setTimeout(() => late.end(), delayMs))
  return late
}

export async function startTcpRelay(memberUrl: string, roundTripMs = 0): Promise<TcpRelay> {
  let target = new URL(memberUrl)
  const sockets = new Set<Socket>()
  const clients = new Set<Socket>()
  const keep = (socket: Socket): void => {
    sockets.add(socket)
    socket.on('error', () => undefined)
    socket.on('close', () => sockets.delete(socket))
  }
  const server = createServer((inner) => {
    const outer = connect(Number(target.port), target.hostname)
    keep(inner)
    keep(outer)
    clients.add(inner)
    inner.on('close', () => clients.delete(inner))
    delayed(inner, roundTripMs / 2)
      .pipe(outer)
      .on('close', () => inner.destroy())
    delayed(outer, roundTripMs / 2)
      .pipe(inner)
      .on('close', () => outer.destroy())
  })
  const listen = (at: number): Promise<void> =>
    new Promise((resolve) => server.listen(at, '127.0.0.1', resolve))
  await listen(0)
  const own = (server.address() as AddressInfo).port
  const cut = (): void => {
    for (const socket of sockets) socket.destroy()
  }
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      server.close(() => resolve())
      cut()
    })
  return {
    url: `http://127.0.0.1:${own}`,
    cut,
    switchTo: (url) => {
      target = new URL(url)
      cut()
    },
    setHung: (isHung) => {
      for (const socket of clients) isHung ? socket.pause() : socket.resume()
    },
    setOpen: (isOpen) => (isOpen ? listen(own) : close()),
    stop: close,
  }
}
