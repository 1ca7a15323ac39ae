import { X509Certificate } from 'node:crypto'
import type { Agent, IncomingMessage } from 'node:http'
import { type ConnectionOptions, TLSSocket } from 'node:tls'
import type { ClientOptions } from '../../../client/client.js'
import { targetOf } from '../../../client/transport/proxy-settings.js'
import { sendBuffered } from '../../../net/http1/buffered-request.js'
import { parseDialUrl } from '../../../net/peer/http/dial-url.js'
import { connectTls } from '../../../platform/tls/connect-tls.js'
import { opensslCiphers } from '../../../platform/tls/openssl-ciphers.js'
import { linkedChain } from '../../../platform/tls/peer-chain.js'
import { readPemForOpenssl } from '../../../platform/tls/pem-files.js'

/** Maximum response size. A typical metrics response has a few hundred kilobytes. */
const RESPONSE_BYTES_MAX = 32 * 1024 * 1024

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
export async function fetchFromMember(
  endpoint: string,
  path: string,
  { tls, timeoutMs, readsCertificates = false, token }: FetchOptions,
): Promise<MemberHttpResponse> {
  const scheme = tls === undefined ? 'http' : 'https'
  const url = parseDialUrl(/^https?:\/\//.test(endpoint) ? endpoint : `${scheme}://${endpoint}`)
  if (url.problem !== undefined) throw new Error(url.problem)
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
  const request = send({ ...targetOf(url), path, ...options, agent })
  if (token !== undefined) request.setHeader('Authorization', token)
  request.on('timeout', () => request.destroy(new Error('timeout')))
  let certificates: readonly X509Certificate[] = []
  request.once('response', (response) => {
    if (readsCertificates) certificates = chainOf(response)
  })
  const { status, headers, body } = await sendBuffered(request, RESPONSE_BYTES_MAX)
  return { text: body.toString(), status, dateMs: Date.parse(headers.date ?? ''), certificates }
}

/** Fetches the member's metrics in the Prometheus text format. */
export const fetchMetrics = async (endpoint: string, options: FetchOptions): Promise<string> =>
  (await fetchFromMember(endpoint, '/metrics', options)).text
