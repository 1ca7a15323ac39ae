/**
 * Parses URLs as Go's `net/url` does. The `URL` class follows the rules of browsers instead: it
 * rejects `etcd.1`, IPv6 zones and large ports, and rewrites hosts that look like numbers.
 */
import { goQuote } from '../format/go-quote.js'
import { type Parsed, refused, value } from '../parsed.js'
import { reencode, reencodeUser } from './go-url-text.js'

/** A URL in the parts that Go's `net/url` finds; nothing is unescaped. */
interface GoUrl {
  /** Lower case; '' when there is none. */
  readonly scheme: string
  /** `host:port` as given, without user info; '' when there is none. */
  readonly host: string
  readonly path: string
  /** What follows the `?`, without it; '' when there is nothing. */
  readonly query: string
  /** The canonical form, as Go serializes it. */
  readonly text: string
}

const failed = (raw: string, reason: string): Parsed<never> =>
  refused(`parse ${goQuote(raw)}: ${reason}`)

/** Splits a scheme off as `net/url` does; `undefined` = the colon is the first character. */
function splitScheme(raw: string): { scheme: string; rest: string } | undefined {
  if (raw.startsWith(':')) return undefined
  const found = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(raw)
  if (found?.[1] === undefined) return { scheme: '', rest: raw }
  return { scheme: found[1].toLowerCase(), rest: raw.slice(found[0].length) }
}

const IPV4_BYTE = '(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)'
const EMBEDDED_IPV4 = new RegExp(`:${IPV4_BYTE}(?:\\.${IPV4_BYTE}){3}$`)
const IPV6_GROUPS = 8

/** Whether the text is an IPv6 address without a zone. */
function isIpv6(text: string): boolean {
  const halves = text.replace(EMBEDDED_IPV4, ':0:0').split('::')
  const groups = halves.flatMap((half) => (half === '' ? [] : half.split(':')))
  if (halves.length > 2 || !groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group))) return false
  return halves.length === 2 ? groups.length < IPV6_GROUPS : groups.length === IPV6_GROUPS
}

const NOT_IN_HOST = /[^\w\-.~!$&'()*+,;=:[\]<>"%\u0080-\uffff]/

/** Why `net/url` would reject this host name, address or zone, or `undefined`. */
function nameProblem(name: string, isZone = false): string | undefined {
  // A name may percent-encode only `%` and non-ASCII bytes. A zone may encode a space, and the
  // ASCII characters that need no encoding.
  const isAllowed = (escaped: string): boolean => {
    const byte = Number.parseInt(escaped.slice(1), 16)
    if (!isZone) return byte >= 0x80 || escaped === '%25'
    return byte === 0x20 || (byte < 0x80 && !NOT_IN_HOST.test(String.fromCharCode(byte)))
  }
  const badEscape = BAD_ESCAPE.exec(name)?.[0] ?? name.match(/%../g)?.find((one) => !isAllowed(one))
  if (badEscape !== undefined) return `invalid URL escape ${goQuote(badEscape)}`
  const character = NOT_IN_HOST.exec(name)?.[0]
  return character && `invalid character ${goQuote(character)} in host name`
}

const portProblem = (port: string): string | undefined =>
  /^(?::\d*)?$/.test(port) ? undefined : `invalid port ${goQuote(port)} after host`

/** Why `net/url` would reject this authority (without user info), or `undefined`. */
function hostProblem(scheme: string, host: string): string | undefined {
  if (host.lastIndexOf('[') > 0) return 'invalid IP-literal'
  if (!host.startsWith('[')) {
    const colon = /^https?$/.test(scheme) ? host.indexOf(':') : host.lastIndexOf(':')
    return portProblem(colon < 0 ? '' : host.slice(colon)) ?? nameProblem(host)
  }
  const close = host.lastIndexOf(']')
  if (close < 0) return "missing ']' in host"
  const literal = host.slice(1, close)
  const [address = ''] = literal.split('%25', 1)
  const zone = literal.slice(address.length)
  const problem =
    portProblem(host.slice(close + 1)) ?? nameProblem(address) ?? nameProblem(zone, true)
  return problem ?? (isIpv6(address) && zone !== '%25' ? undefined : 'invalid IP-literal')
}

const BAD_ESCAPE = /%(?![0-9a-fA-F]{2}).{0,2}/

/** Why `net/url` would reject the parts other than the host, or `undefined`. */
function partsProblem(user: string | undefined, rest: readonly string[]): string | undefined {
  if (user !== undefined && !/^[\w\-.:~!$&'()*+,;=%@]*$/.test(user))
    return 'net/url: invalid userinfo'
  const bad = [user ?? '', ...rest].map((part) => BAD_ESCAPE.exec(part)?.[0])
  const first = bad.find((found) => found !== undefined)
  return first === undefined ? undefined : `invalid URL escape ${goQuote(first)}`
}

/** The subset of `net/url.Parse` that configuration URLs need, with its error messages. */
export function parseGoUrl(raw: string): Parsed<GoUrl> {
  const [beforeFragment = ''] = raw.split('#', 1)
  if (/[^ -~\u0080-\uffff]/.test(beforeFragment)) {
    return failed(raw, 'net/url: invalid control character in URL')
  }
  const fragment = raw.slice(beforeFragment.length + 1)
  const split = splitScheme(beforeFragment)
  if (split === undefined) return failed(raw, 'missing protocol scheme')
  const { scheme } = split
  const [rest = ''] = split.rest.split('?', 1)
  const query = split.rest.slice(rest.length + 1)
  const ending =
    (split.rest.includes('?') ? `?${query}` : '') +
    (fragment === '' ? '' : `#${reencode(fragment, 'fragment')}`)
  if (!rest.startsWith('//')) {
    const [segment = ''] = rest.split('/', 1)
    if (scheme === '' && segment.includes(':')) {
      return failed(raw, 'first path segment in URL cannot contain colon')
    }
    const path = rest.startsWith('/') ? rest : ''
    const problem = partsProblem(undefined, [path, fragment])
    if (problem !== undefined) return failed(raw, problem)
    const text = (scheme && `${scheme}:`) + (path === '' ? rest : reencode(path, 'path')) + ending
    return value({ scheme, host: '', path, query, text })
  }
  const authority = rest.slice(2).split('/', 1)[0] ?? ''
  const path = rest.slice(2 + authority.length)
  const at = authority.lastIndexOf('@')
  const user = at < 0 ? undefined : authority.slice(0, at)
  const host = authority.slice(at + 1)
  const problem = hostProblem(scheme, host) ?? partsProblem(user, [path, fragment])
  if (problem !== undefined) return failed(raw, problem)
  const text = [
    scheme && `${scheme}:`,
    rest === '//' ? '' : '//',
    user === undefined ? '' : `${reencodeUser(user)}@`,
    reencode(host, 'host'),
    reencode(path, 'path'),
    ending,
  ].join('')
  return value({ scheme, host, path, query, text })
}

/** `net.SplitHostPort`: host without brackets and port text, or Go's reason. */
export function splitHostPort(address: string): Parsed<{ host: string; port: string }> {
  const bad = (reason: string): Parsed<never> => refused(`address ${address}: ${reason}`)
  const colon = address.lastIndexOf(':')
  if (colon < 0) return bad('missing port in address')
  if (address.startsWith('[')) {
    const close = address.indexOf(']')
    if (close < 0) return bad("missing ']' in address")
    if (close + 1 === address.length) return bad('missing port in address')
    if (close + 1 !== colon) {
      return bad(
        address[close + 1] === ':' ? 'too many colons in address' : 'missing port in address',
      )
    }
    return value({ host: address.slice(1, close), port: address.slice(colon + 1) })
  }
  const host = address.slice(0, colon)
  if (host.includes(':')) return bad('too many colons in address')
  return value({ host, port: address.slice(colon + 1) })
}

/** `strings.TrimSpace`. Unlike `trim`, it removes U+0085 and keeps U+FEFF. */
export const trimSpace = (text: string): string =>
  /\P{White_Space}(?:.*\P{White_Space})?/su.exec(text)?.[0] ?? ''
