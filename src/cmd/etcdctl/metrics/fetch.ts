import { X509Certificate } from 'node:crypto'
import type { Agent, IncomingMessage } from 'node:http'
import { type ConnectionOptions, TLSSocket } from 'node:tls'
import type { ClientOptions } from '../../../client/client.js'
import { targetOf } from '../../../client/transport/proxy-settings.js'
import { parseDialUrl } from '../../../net/peer/http/dial-url.js'
import { connectTls } from '../../../platform/tls/connect-tls.js'
import { opensslCiphers } from '../../../platform/tls/openssl-ciphers.js'
import { linkedChain } from '../../../platform/tls/peer-chain.js'
import { readPemForOpenssl } from '../../../platform/tls/pem-files.js'

/** Maximum response length in characters. A typical metrics response has a few hundred thousand. */
const TEXT_MAX = 32 * 1024 * 1024

interface FetchOptions {
  readonly tls: ClientOptions['tls']
  readonly timeoutMs: number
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
  const chain = socket instanceof TLSSocket ? linkedChain(socket) : []
  return chain.map((der) => new X509Certificate(der))
}

let sharedAgent: Agent | undefined

/** Keeps connections open, and verifies servers as the gRPC client does. */
function secureAgent(): Agent {
  const { Agent: HttpsAgent } = process.getBuiltinModule('node:https')
  sharedAgent ??= Object.assign(new HttpsAgent({ keepAlive: true, ciphers: opensslCiphers([]) }), {
    createConnection: (options: ConnectionOptions) => connectTls(options),
  })
  return sharedAgent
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
  const read = (file = ''): string | undefined =>
    file === '' ? undefined : readPemForOpenssl(file)
  const files = { ca: read(tls?.caFile), cert: read(tls?.certFile), key: read(tls?.keyFile) }
  const options = { ...files, rejectUnauthorized: tls?.skipVerify !== true, timeout: timeoutMs }
  // Loaded on first use, to keep the start of etcdctl fast.
  const { request: send } =
    url.protocol === 'https:'
      ? process.getBuiltinModule('node:https')
      : process.getBuiltinModule('node:http')
  const agent = url.protocol === 'https:' ? secureAgent() : undefined
  return new Promise((resolve, reject) => {
    const request = send({ ...targetOf(url), path, ...options, agent }, (response) => {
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
    })
    if (token !== undefined) request.setHeader('Authorization', token)
    request.on('timeout', () => request.destroy(new Error('timeout')))
    request.on('error', reject).end()
  })
}

/** Fetches the member's metrics in the Prometheus text format. */
export const fetchMetrics = async (endpoint: string, options: FetchOptions): Promise<string> =>
  (await fetchFromMember(endpoint, '/metrics', options)).text
