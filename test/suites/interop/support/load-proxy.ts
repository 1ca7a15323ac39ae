import type { ChildProcess } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { endingOf, programOf, spawnLogged } from './member-process.js'
import { untilReady } from './until.js'

/** The kinds of proxy between clients and a member. */
export type LoadProxyKind = 'nginx' | 'haproxy' | 'grpc-proxy'

interface Route {
  readonly directory: string
  readonly listenPort: number
  /** Host and port of the member. */
  readonly upstream: string
}

/**
 * Both proxies close a connection after 1,000 requests or a minute by default, so these limits are
 * raised.
 */
const NGINX = ({ directory, listenPort, upstream }: Route): string => `
daemon off;
pid ${directory}/nginx.pid;
error_log stderr warn;
worker_processes 1;
events { worker_connections 4096; }
http {
  access_log off;
  client_body_temp_path ${directory}/body;
  proxy_temp_path ${directory}/proxy;
  fastcgi_temp_path ${directory}/fastcgi;
  uwsgi_temp_path ${directory}/uwsgi;
  scgi_temp_path ${directory}/scgi;
  upstream member { server ${upstream}; keepalive 64; keepalive_requests 10000000; }
  server {
    listen 127.0.0.1:${listenPort} http2;
    keepalive_requests 10000000;
    client_max_body_size 0;
    client_body_timeout 1h;
    location / { grpc_pass grpc://member; grpc_read_timeout 1h; grpc_send_timeout 1h; }
  }
}
`

/** One connection to the member carries all clients. */
const HAPROXY = ({ listenPort, upstream }: Route): string => `
global
  maxconn 2000
defaults
  mode http
  timeout connect 30s
  timeout client 1h
  timeout server 1h
frontend clients
  bind 127.0.0.1:${listenPort} proto h2
  default_backend member
backend member
  http-reuse always
  server member ${upstream} proto h2
`

function commandOf(kind: LoadProxyKind, route: Route): readonly string[] {
  const { directory, listenPort, upstream } = route
  const file = join(directory, `${kind}.conf`)
  if (kind === 'nginx') {
    writeFileSync(file, NGINX(route))
    return ['/usr/sbin/nginx', '-e', 'stderr', '-p', directory, '-c', file]
  }
  if (kind === 'haproxy') {
    writeFileSync(file, HAPROXY(route))
    return ['/usr/sbin/haproxy', '-db', '-f', file]
  }
  const flags = [`--endpoints=${upstream}`, `--listen-addr=127.0.0.1:${listenPort}`]
  return [...programOf('ours'), 'grpc-proxy', 'start', ...flags]
}

const accepts = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false))
    socket.once('connect', () => socket.destroy())
  })

/** A proxy for gRPC in front of one member, as a child process. */
export class LoadProxy {
  readonly address: string
  readonly #child: ChildProcess
  readonly #logFile: string

  private constructor(child: ChildProcess, address: string, logFile: string) {
    this.#child = child
    this.address = address
    this.#logFile = logFile
  }

  /** Resolves once it accepts connections. */
  static async start(kind: LoadProxyKind, route: Route): Promise<LoadProxy> {
    mkdirSync(route.directory, { recursive: true })
    const log = join(route.directory, `${kind}.log`)
    const child = spawnLogged(commandOf(kind, route), { log, cwd: route.directory })
    const proxy = new LoadProxy(child, `127.0.0.1:${route.listenPort}`, log)
    await untilReady(`${kind} listens`, async () => {
      if (child.exitCode !== null) throw new Error(`it ended: ${proxy.log()}`)
      return accepts(route.listenPort)
    })
    return proxy
  }

  log(): string {
    return readFileSync(this.#logFile, 'utf8')
  }

  async stop(): Promise<void> {
    const ended = endingOf(this.#child)
    this.#child.kill('SIGTERM')
    await ended
  }
}
