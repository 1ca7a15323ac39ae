import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import {
  type AddressInfo,
  createServer as createSocketServer,
  type ListenOptions,
  type Server,
} from 'node:net'
import type { Duplex } from 'node:stream'
import { type InjectOptions, inject, type Response } from 'light-my-request'
import { V2Handler, type V2HandlerOptions } from '../../../src/api/v2/handler.js'
import { AccessControl } from '../../../src/net/http1/access-control.js'
import { createFastPath } from '../../../src/net/http1/fast-path/connection.js'
import { createGoHttpServer, handleClientError } from '../../../src/net/http1/go-http-server.js'
import { sendTextResponse } from '../../../src/net/http1/response/send.js'
import { LoginThrottle } from '../../../src/platform/passwords/login-throttle.js'
import { LocalSource } from './local-source.js'
import { MemoryLog } from './memory-log.js'
import { QuickPasswords } from './quick-passwords.js'

/** The v3 user `root` with the password `v3`. */
export const ONLY_ROOT: V2HandlerOptions['v3'] = {
  checkPassword: async (name, password) =>
    name === 'root' && password === 'v3' ? 'allowed' : 'denied',
  nameOfToken: () => undefined,
}

export interface LocalServer {
  /** Node's HTTP server, which a test can also call without a socket. */
  readonly app: {
    readonly server: Server
    /** Resolves with the URL. */
    listen(options: ListenOptions): Promise<string>
    inject(request: InjectOptions): Promise<Response>
    close(): Promise<void>
  }
  readonly handler: V2Handler
  readonly source: LocalSource
  readonly log: MemoryLog
  readonly passwords: QuickPasswords
  readonly logins: LoginThrottle
  /** The TCP server. Connections start on the fast path, as in production. */
  readonly sockets: Server
}

/**
 * The v2 API on a store without Raft, composed as in production. It listens only when `listen` is
 * called.
 */
export async function createLocalServer(
  options: Pick<V2HandlerOptions, 'audit' | 'memoryBudget'> = {},
): Promise<LocalServer> {
  const access = new AccessControl({ corsOrigins: ['*'], hostWhitelist: [] })
  const source = new LocalSource()
  const log = new MemoryLog()
  const passwords = new QuickPasswords()
  const logins = new LoginThrottle(1, () => performance.now())
  const handler = new V2Handler({ source, passwords, logins, log, v3: ONLY_ROOT, ...options })
  const listener: RequestListener = (request, response) => {
    const headers = access.admit(request, response)
    if (headers !== undefined && !handler.maybeHandle(request, response, headers))
      sendTextResponse(response, 404, headers, '404 page not found')
  }
  const http = createGoHttpServer(listener).on('clientError', handleClientError)
  const connections = new Set<Duplex>()
  http.on('connection', (socket) => connections.add(socket))
  const app = {
    server: http,
    listen: async (address: ListenOptions) => {
      await once(http.listen(address), 'listening')
      return `http://${address.host}:${(http.address() as AddressInfo).port}`
    },
    inject: (request: InjectOptions) => inject(listener, request),
    close: async () => {
      handler.close()
      http.close()
      for (const socket of connections) socket.destroy()
    },
  }
  const fallback = (socket: Duplex, rest?: Buffer): void => {
    http.emit('connection', socket, rest)
  }
  const takeSocket = createFastPath({
    keys: handler.keys,
    access: access.forFastPath(false),
    fallback,
  })
  const sockets = createSocketServer({ noDelay: true }, (socket) => {
    socket.on('error', () => socket.destroy())
    takeSocket(socket)
  })
  return { app, handler, source, log, passwords, logins, sockets }
}
