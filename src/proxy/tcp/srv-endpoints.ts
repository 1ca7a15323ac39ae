import { connect } from 'node:net'
import {
  clientEndpoints,
  type SrvEndpoint,
  type SrvLookup,
} from '../../discovery/client-endpoints.js'
import { networkErrorText } from '../../net/peer/http/dial.js'
import { connectTls } from '../../platform/tls/connect-tls.js'
import { readPem } from '../../platform/tls/pem-files.js'
import { serverNameProblem } from '../../platform/tls/server-name.js'
import type { Log } from '../../ports/log.js'

/** How long a discovered endpoint may take to accept a connection, ms. */
const DIAL_TIMEOUT_MS = 30_000

interface SrvEndpointOptions extends SrvLookup {
  /** Whether to also accept endpoints that are unreachable or do not use TLS. */
  readonly isInsecure: boolean
  /** CA file for verifying the endpoints' certificates; '' = they are not verified. */
  readonly trustedCaFile: string
  readonly log: Log
}

/** Why this endpoint is not to be used, or `undefined`. */
function problemOf(
  { url, host, port }: SrvEndpoint,
  trusted: Readonly<{ ca: string | undefined; domain: string }>,
): Promise<string | undefined> {
  if (!url.startsWith('https://')) return Promise.resolve(`${JSON.stringify(url)} is insecure`)
  const { ca, domain } = trusted
  return new Promise((resolve) => {
    const socket =
      ca === undefined
        ? connect({ host, port })
        : connectTls({
            host,
            port,
            ca,
            servername: domain,
            // The certificate may be for the host or for the whole domain.
            checkServerIdentity: (_, certificate) =>
              serverNameProblem(domain, certificate) && serverNameProblem(host, certificate),
          })
    const fail = (error: Error): void => {
      socket.destroy()
      resolve(`${JSON.stringify(url)} failed to dial (${networkErrorText(error)})`)
    }
    socket.setTimeout(DIAL_TIMEOUT_MS, () => fail(new Error('i/o timeout')))
    socket.on('error', fail)
    socket.once(ca === undefined ? 'connect' : 'secureConnect', () => {
      if (socket.destroyed) return
      socket.destroy()
      resolve(undefined)
    })
  })
}

/**
 * The client endpoints in the SRV records of a domain. By default only those with TLS that accept a
 * connection now. Rejects when neither service has records.
 */
export async function discoverEndpoints(
  options: SrvEndpointOptions,
): Promise<readonly SrvEndpoint[]> {
  const { domain, isInsecure, log } = options
  const found = await clientEndpoints(options)
  const urls = found.map(({ url }) => url)
  log.info('discovered cluster from SRV', { 'srv-server': domain, endpoints: urls })
  if (isInsecure) return found
  log.info('validating discovered SRV endpoints', { 'srv-server': domain, endpoints: urls })
  const { trustedCaFile } = options
  const ca = trustedCaFile === '' ? undefined : readPem(trustedCaFile)
  const problems = await Promise.all(found.map((one) => problemOf(one, { ca, domain })))
  const valid = found.filter((_, at) => problems[at] === undefined)
  const endpoints = valid.map(({ url }) => url)
  const reasons = problems.filter((problem) => problem !== undefined)
  if (reasons.length === 0)
    log.info('using validated discovered SRV endpoints', { 'srv-server': domain, endpoints })
  else {
    const fields = { 'srv-server': domain, endpoints, error: reasons.join(',') }
    log.warn('failed to validate discovered endpoints', fields)
  }
  return valid
}
