import { goQuote } from '../../../base/format/go-quote.js'
import { parseGoUrl, trimSpace } from '../../../base/net/go-url.js'
import { decode, reencode } from '../../../base/net/go-url-text.js'

/** A URL to connect to. The fields are named like those of `URL`. */
export interface DialUrl {
  readonly href: string
  readonly protocol: string
  /** The value of the `Host` header: ASCII, with the port and without a zone. */
  readonly host: string
  /** The name or address to dial. An IPv6 address is in brackets, and may have a zone. */
  readonly hostname: string
  /** '' = the default port of the protocol. */
  readonly port: string
  readonly pathname: string
  readonly search: string
  /** Why the URL cannot be dialed, in Go's wording; undefined = it can. */
  readonly problem?: string | undefined
}

const PORT_MAX = 65_535
const NO_PARTS = { protocol: '', host: '', hostname: '', port: '', pathname: '', search: '' }

function problemOf(scheme: string, address: string, port: string): string | undefined {
  if (!/^(?:https?|unixs?)$/.test(scheme)) return `unsupported protocol scheme ${goQuote(scheme)}`
  if (address === '') return 'http: no Host in request URL'
  if (scheme.startsWith('unix') || Number(port) <= PORT_MAX) return undefined
  return `dial tcp: address ${port}: invalid port`
}

/**
 * Parses a URL with the parser that validates members' URLs. Never throws, because the text may
 * come from a committed entry: dialing a URL that has a `problem` fails like any other dial.
 */
export function parseDialUrl(href: string): DialUrl {
  const parsed = parseGoUrl(trimSpace(href))
  if (parsed.kind === 'refused') return { ...NO_PARTS, href, problem: parsed.reason }
  const { scheme, host, path, query } = parsed.value
  const port = /:(\d*)$/.exec(host)?.[1]
  return {
    href,
    protocol: `${scheme}:`,
    host: reencode(host.replace(/^(\[[^%]*)%.*\]/, '$1]'), 'host'),
    hostname: decode(port === undefined ? host : host.slice(0, -port.length - 1)),
    port: port ?? '',
    pathname: path,
    search: query && `?${query}`,
    problem: problemOf(scheme, scheme.startsWith('unix') ? host + path : host, port ?? ''),
  }
}
