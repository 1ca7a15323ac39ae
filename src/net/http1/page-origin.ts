/**
 * Classifies the web page that caused a request. A browser attaches cookies and client certificates
 * to the requests of any page, and applies CORS neither to WebSockets nor to sending a simple POST.
 */
import type { IncomingMessage } from 'node:http'

/**
 * - `trusted`: no page, a page of this server, or one whose origin `--cors` names. It may use the
 *   credentials that the browser holds.
 * - `public`: allowed only by `--cors '*'`. It must bring its own credentials.
 * - `foreign`: not allowed by `--cors`.
 */
type PageOrigin = 'trusted' | 'public' | 'foreign'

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
