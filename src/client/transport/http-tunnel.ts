import { isIPv6, type Socket } from 'node:net'
import type { HttpProxy, Target } from './proxy-settings.js'

/** A proxy failed to connect to the server. The message names both. */
export class ProxyError extends Error {
  override readonly name = 'ProxyError'
}

/** Opens a CONNECT tunnel to a server, over a socket to the proxy (RFC 9110, 9.3.6). */
export function tunnelTo(
  { host, port }: Target,
  { name, authorization }: HttpProxy,
  socket: Socket,
): Promise<Socket> {
  const path = `${isIPv6(host) ? `[${host}]` : host}:${port}`
  const headers = {
    host: path,
    'user-agent': 'etcd-client-node',
    ...(authorization === undefined ? {} : { 'proxy-authorization': authorization }),
  }
  const refused = (why: string): ProxyError =>
    new ProxyError(`proxy ${name}, asked for ${path}: ${why}`)
  return new Promise((resolve, reject) => {
    const createConnection = (): Socket => socket
    // Loaded on first use, to keep the start of etcdctl fast.
    const { request } = process.getBuiltinModule('node:http')
    const connectRequest = request({ method: 'CONNECT', path, headers, createConnection })
    connectRequest.once('connect', ({ statusCode = 0, statusMessage = '' }, _, first) => {
      if (statusCode === 200) {
        if (first.length > 0) socket.unshift(first)
        resolve(socket)
        return
      }
      socket.destroy()
      reject(refused(`it answers ${statusCode} ${statusMessage}`))
    })
    connectRequest.on('error', ({ message }) => reject(refused(message)))
    connectRequest.end()
  })
}
