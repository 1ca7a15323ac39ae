import type { IncomingMessage } from 'node:http'
import { TLSSocket } from 'node:tls'
import type { ClientOptions } from '../../../client/client.js'
import { readPem } from '../../../platform/tls/pem-files.js'

/** Maximum response length in characters. A typical metrics response has a few hundred thousand. */
const TEXT_MAX = 32 * 1024 * 1024

export interface FetchOptions {
  readonly tls: ClientOptions['tls']
  readonly timeoutMs: number
}

/** A response from one of a member's HTTP endpoints, and what the connection reveals about it. */
export interface MemberHttpResponse {
  readonly text: string
  readonly status: number
  /** The time in the `Date` header, which has whole seconds; NaN if it is missing. */
  readonly dateMs: number
  /** When the server certificate expires; undefined without TLS. */
  readonly certificateEndMs: number | undefined
}

function certificateEnd({ socket }: IncomingMessage): number | undefined {
  const end = socket instanceof TLSSocket ? socket.getPeerCertificate().valid_to : undefined
  return end === undefined ? undefined : Date.parse(end)
}

/** Fetches an HTTP path from the member at `endpoint`. */
export function fetchFromMember(
  endpoint: string,
  path: string,
  { tls, timeoutMs }: FetchOptions,
): Promise<MemberHttpResponse> {
  const scheme = tls === undefined ? 'http' : 'https'
  const url = `${/^https?:\/\//.test(endpoint) ? endpoint : `${scheme}://${endpoint}`}${path}`
  const read = (file = ''): string | undefined => (file === '' ? undefined : readPem(file))
  const files = { ca: read(tls?.caFile), cert: read(tls?.certFile), key: read(tls?.keyFile) }
  const options = { ...files, rejectUnauthorized: tls?.skipVerify !== true, timeout: timeoutMs }
  // Loaded on first use, to keep the start of etcdctl fast.
  const { request: send } = url.startsWith('https:')
    ? process.getBuiltinModule('node:https')
    : process.getBuiltinModule('node:http')
  return new Promise((resolve, reject) => {
    const request = send(url, options, (response) => {
      let text = ''
      const status = response.statusCode ?? 0
      const dateMs = Date.parse(response.headers.date ?? '')
      const certificateEndMs = certificateEnd(response)
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk
        if (text.length > TEXT_MAX) request.destroy(new Error('the response is too large'))
      })
      response.on('end', () => resolve({ text, status, dateMs, certificateEndMs }))
      response.on('error', reject)
    })
    request.on('timeout', () => request.destroy(new Error('timeout')))
    request.on('error', reject).end()
  })
}

/** Fetches the member's metrics in the Prometheus text format. */
export const fetchMetrics = async (endpoint: string, options: FetchOptions): Promise<string> =>
  (await fetchFromMember(endpoint, '/metrics', options)).text
