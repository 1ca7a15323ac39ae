import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { TLSSocket } from 'node:tls'
import type { ClientOptions } from '../../client/client.js'
import { readPath } from '../../platform/pem-files.js'

/** Longest page, in characters. Pages of metrics have some hundred thousand. */
const TEXT_MAX = 32 * 1024 * 1024

export interface PageOptions {
  readonly tls: ClientOptions['tls']
  readonly timeoutMs: number
}

/** A page that a member serves beside its API, and what the connection says about the member. */
export interface MemberPage {
  readonly text: string
  readonly status: number
  /** What its clock shows, in whole seconds; NaN without one. */
  readonly dateMs: number
  /** When the certificate that it shows to clients ends; undefined without TLS. */
  readonly certificateEndMs: number | undefined
}

function certificateEnd({ socket }: IncomingMessage): number | undefined {
  const end = socket instanceof TLSSocket ? socket.getPeerCertificate().valid_to : undefined
  return end === undefined ? undefined : Date.parse(end)
}

/** A page of the member behind an endpoint. */
export function memberPage(
  endpoint: string,
  path: string,
  { tls, timeoutMs }: PageOptions,
): Promise<MemberPage> {
  const scheme = tls === undefined ? 'http' : 'https'
  const url = `${/^https?:\/\//.test(endpoint) ? endpoint : `${scheme}://${endpoint}`}${path}`
  const read = (file = ''): Buffer | undefined => (file === '' ? undefined : readPath(file))
  const files = { ca: read(tls?.caFile), cert: read(tls?.certFile), key: read(tls?.keyFile) }
  const options = { ...files, rejectUnauthorized: tls?.skipVerify !== true, timeout: timeoutMs }
  const ask = url.startsWith('https:') ? httpsRequest : httpRequest
  return new Promise((resolve, reject) => {
    const asked = ask(url, options, (response) => {
      let text = ''
      const status = response.statusCode ?? 0
      const dateMs = Date.parse(response.headers.date ?? '')
      const certificateEndMs = certificateEnd(response)
      response.setEncoding('utf8').on('data', (piece: string) => {
        text += piece
        if (text.length > TEXT_MAX) asked.destroy(new Error('the response is too large'))
      })
      response.on('end', () => resolve({ text, status, dateMs, certificateEndMs }))
      response.on('error', reject)
    })
    asked.on('timeout', () => asked.destroy(new Error('timeout')))
    asked.on('error', reject).end()
  })
}

/** The metrics of the member behind an endpoint, as text. */
export const metricsPage = async (endpoint: string, options: PageOptions): Promise<string> =>
  (await memberPage(endpoint, '/metrics', options)).text
