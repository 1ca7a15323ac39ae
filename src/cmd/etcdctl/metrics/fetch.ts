import { X509Certificate } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { type DetailedPeerCertificate, TLSSocket } from 'node:tls'
import type { ClientOptions } from '../../../client/client.js'
import { targetOf } from '../../../client/transport/proxy-settings.js'
import { parseDialUrl } from '../../../net/peer/http/dial-url.js'
import { readPem } from '../../../platform/tls/pem-files.js'

/** Maximum response length in characters. A typical metrics response has a few hundred thousand. */
const TEXT_MAX = 32 * 1024 * 1024

interface FetchOptions {
  readonly tls: ClientOptions['tls']
  readonly timeoutMs: number
  /** Uses a new connection and a full handshake: a resumed TLS session has no certificates. */
  readonly readsCertificates?: boolean
  /** An auth token, which only the series of tenants need. */
  readonly token?: string | undefined
}

/** A response from one of a member's HTTP endpoints, and what the connection reveals about it. */
interface MemberHttpResponse {
  readonly text: string
  readonly status: number
  /** The time in the `Date` header, which has whole seconds; NaN if it is missing. */
  readonly dateMs: number
  /** The server's certificate and its issuers. Empty without TLS or `readsCertificates`. */
  readonly certificates: readonly X509Certificate[]
}

function chainOf({ socket }: IncomingMessage): readonly X509Certificate[] {
  const chain = new Set<DetailedPeerCertificate>()
  let next = socket instanceof TLSSocket ? socket.getPeerCertificate(true) : undefined
  // A root is its own issuer.
  for (; next?.raw !== undefined && !chain.has(next); next = next.issuerCertificate) chain.add(next)
  return Array.from(chain, ({ raw }) => new X509Certificate(raw))
}

/** Fetches an HTTP path from the member at `endpoint`. */
export function fetchFromMember(
  endpoint: string,
  path: string,
  { tls, timeoutMs, readsCertificates = false, token }: FetchOptions,
): Promise<MemberHttpResponse> {
  const scheme = tls === undefined ? 'http' : 'https'
  const url = parseDialUrl(/^https?:\/\//.test(endpoint) ? endpoint : `${scheme}://${endpoint}`)
  if (url.problem !== undefined) return Promise.reject(new Error(url.problem))
  const read = (file = ''): string | undefined => (file === '' ? undefined : readPem(file))
  const files = { ca: read(tls?.caFile), cert: read(tls?.certFile), key: read(tls?.keyFile) }
  const options = { ...files, rejectUnauthorized: tls?.skipVerify !== true, timeout: timeoutMs }
  // Loaded on first use, to keep the start of etcdctl fast.
  const { request: send } =
    url.protocol === 'https:'
      ? process.getBuiltinModule('node:https')
      : process.getBuiltinModule('node:http')
  return new Promise((resolve, reject) => {
    const request = send(
      { ...targetOf(url), path, ...options, ...(readsCertificates && { agent: false }) },
      (response) => {
        let text = ''
        const status = response.statusCode ?? 0
        const dateMs = Date.parse(response.headers.date ?? '')
        const certificates = readsCertificates ? chainOf(response) : []
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk
          if (text.length > TEXT_MAX) request.destroy(new Error('the response is too large'))
        })
        response.on('end', () => resolve({ text, status, dateMs, certificates }))
        response.on('error', reject)
      },
    )
    if (token !== undefined) request.setHeader('Authorization', token)
    request.on('timeout', () => request.destroy(new Error('timeout')))
    request.on('error', reject).end()
  })
}

/** Fetches the member's metrics in the Prometheus text format. */
export const fetchMetrics = async (endpoint: string, options: FetchOptions): Promise<string> =>
  (await fetchFromMember(endpoint, '/metrics', options)).text
