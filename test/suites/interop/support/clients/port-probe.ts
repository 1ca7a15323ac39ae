import { connect as connectHttp2 } from 'node:http2'
import { connect } from 'node:net'
import { connect as connectTls, type SecureVersion } from 'node:tls'

/** A PEM certificate chain and its key. */
export interface Shown {
  readonly cert: string
  readonly key: string
}

/** One probe of a port. */
export interface Knock {
  readonly shown?: Shown | undefined
  readonly version?: SecureVersion
  readonly ciphers?: string
  /** Default `/health`. */
  readonly path?: string
  readonly method?: string
  /** The Host header; default `localhost`. */
  readonly host?: string
  /** Other headers, as lines. */
  readonly headers?: readonly string[]
  readonly body?: string
  /** Sends a gRPC Range request instead of an HTTP request. */
  readonly isGrpc?: boolean
}

const TIMEOUT_MS = 20_000
const RANGE = '/etcdserverpb.KV/Range'
/** A message of gRPC with the key `a`. */
const RANGE_MESSAGE = Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x61])

function request({
  path = '/health',
  method = 'GET',
  host = 'localhost',
  headers = [],
  body = '',
}: Knock): string {
  const lines = [`${method} ${path} HTTP/1.1`, `Host: ${host}`, 'Connection: close', ...headers]
  if (body !== '') lines.push(`Content-Length: ${Buffer.byteLength(body)}`)
  return `${lines.join('\r\n')}\r\n\r\n${body}`
}

/** Returns the HTTP status, or `refused` if the connection closes without a response. */
export function knock(url: string, how: Knock = {}): Promise<string> {
  if (how.isGrpc === true) return knockGrpc(url, how)
  const { protocol, hostname, port } = new URL(url)
  const where = { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) }
  const { shown, version, ciphers } = how
  return new Promise((resolve) => {
    const socket =
      protocol === 'http:'
        ? connect(where)
        : connectTls({
            ...where,
            rejectUnauthorized: false,
            ALPNProtocols: ['http/1.1'],
            ...shown,
            ...(version === undefined ? {} : { minVersion: version, maxVersion: version }),
            ...(ciphers === undefined ? {} : { ciphers: `${ciphers}:@SECLEVEL=0` }),
          })
    let text = ''
    socket.setTimeout(TIMEOUT_MS, () => {
      text = 'no answer in time'
      socket.destroy()
    })
    socket.on('error', () => socket.destroy())
    socket.on('data', (data) => {
      text += data.toString('latin1')
      // etcd's peer port takes seconds to close.
      if (text.includes('\r\n')) socket.destroy()
    })
    socket.on('close', () => resolve(/^HTTP\/1\.1 (\d+)/.exec(text)?.[1] ?? (text || 'refused')))
    socket.write(request(how))
  })
}

/** The status of gRPC, that of HTTP where there is none, or `refused`. */
function knockGrpc(url: string, { shown }: Knock): Promise<string> {
  return new Promise((resolve) => {
    const session = connectHttp2(url, { rejectUnauthorized: false, ...shown })
    const settle = (text: string): void => {
      resolve(text)
      session.destroy()
    }
    session.setTimeout(TIMEOUT_MS, () => settle('no answer in time'))
    session.on('error', () => settle('refused'))
    session.on('close', () => settle('refused'))
    const headers = { ':method': 'POST', ':path': RANGE, 'content-type': 'application/grpc' }
    const stream = session.request({ ...headers, te: 'trailers' })
    let status = ''
    const read = (fields: Readonly<Record<string, unknown>>): void => {
      const of = fields['grpc-status']
      if (of !== undefined) status = `grpc ${String(of)}`
      else if (status === '') status = String(fields[':status'] ?? '')
    }
    stream.on('response', read)
    stream.on('trailers', read)
    stream.on('error', () => settle('refused'))
    stream.on('end', () => settle(status || 'refused'))
    stream.resume()
    stream.end(RANGE_MESSAGE)
  })
}
