/**
 * Classifies the web page that caused a request. A browser attaches cookies and client certificates
 * to the requests of any page, and applies CORS neither to WebSockets nor to sending a simple POST.
 */
import type { IncomingMessage } from 'node:http'
import { isEncrypted } from './access-control.js'

/**
 * - `trusted`: no page, a page of this server, or one whose origin `--cors` names. It may use the
 *   credentials that the browser holds.
 * - `public`: allowed only by `--cors '*'`. It must bring its own credentials.
 * - `foreign`: not allowed by `--cors`.
 */
type PageOrigin = 'trusted' | 'public' | 'foreign'

/** The body of the 403 response to a page that is not trusted enough. */
export const ORIGIN_REJECTED =
  'cross-origin request rejected: add the origin of this web page to --cors'

/** Classifies a request by its `Origin` header. */
export function pageOriginOf(
  { headers }: Pick<IncomingMessage, 'headers'>,
  corsOrigins: readonly string[],
): PageOrigin {
  const { origin, host, 'x-forwarded-host': forwarded } = headers
  if (origin === undefined) return 'trusted'
  const authority = origin.replace(/^[a-z]+:\/\//, '')
  // A page cannot set these headers. The last two survive a reverse proxy that rewrites `Host`.
  const isSameOrigin =
    authority === host ||
    authority === forwarded?.toString().split(',')[0] ||
    headers['sec-fetch-site'] === 'same-origin'
  if (isSameOrigin || (origin !== '*' && corsOrigins.includes(origin))) return 'trusted'
  return corsOrigins.length === 0 || corsOrigins.includes('*') ? 'public' : 'foreign'
}

export interface OriginRules {
  readonly corsOrigins: readonly string[]
  /** Whether every TLS connection has presented a client certificate. */
  readonly requiresCertificates: boolean
}

/** The rules of the client port. As in etcd, a trusted CA file alone requires certificates. */
export const originRulesOf = (config: {
  readonly corsOrigins: readonly string[]
  readonly clientTls: Readonly<{ certAuth: boolean; trustedCaFile: string }>
}): OriginRules => ({
  corsOrigins: config.corsOrigins,
  requiresCertificates: config.clientTls.certAuth || config.clientTls.trustedCaFile !== '',
})

/** Whether a page that is not trusted would act with the browser's client certificate. */
export const borrowsCertificate = (request: IncomingMessage, rules: OriginRules): boolean =>
  rules.requiresCertificates &&
  isEncrypted(request) &&
  pageOriginOf(request, rules.corsOrigins) !== 'trusted'
