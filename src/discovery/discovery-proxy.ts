import { parseGoUrl } from '../base/net/go-url.js'
import { type Parsed, refused, value } from '../cli/go-value.js'
import { tlsDialer } from '../client/transport/tls.js'
import { directRoute, proxyRoute, type Route } from '../client/v2/http-route.js'

/**
 * Parses `--discovery-proxy`; empty means no proxy. As in etcd, a value that is not an HTTP URL is
 * retried with the prefix `http://`. Also returns the effective URL, for logging.
 */
export function parseProxyRoute(
  text: string,
): Parsed<{ readonly route: Route; readonly proxyUrl: string | undefined }> {
  const dialer = tlsDialer({})
  if (text === '') return value({ route: directRoute(dialer), proxyUrl: undefined })
  const first = parseGoUrl(text)
  const isHttp = first.kind === 'value' && first.value.scheme.startsWith('http')
  const parsed = isHttp ? first : parseGoUrl(`http://${text}`)
  const bad = (reason: string): Parsed<never> =>
    refused(`invalid proxy address ${JSON.stringify(text)}: ${reason}`)
  if (parsed.kind === 'refused') return bad(first.kind === 'refused' ? first.reason : parsed.reason)
  const proxyUrl = parsed.value.text
  if (!URL.canParse(proxyUrl)) return bad('Invalid URL')
  return value({ route: proxyRoute(new URL(proxyUrl), dialer), proxyUrl })
}
