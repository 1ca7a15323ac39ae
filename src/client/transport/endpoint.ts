import { decode } from '../../base/net/go-url-text.js'

/** The address of a server, parsed from any of the forms that Go's client accepts. */
export interface Endpoint {
  /** As it was given. */
  readonly text: string
  readonly address: { readonly path: string } | { readonly host: string; readonly port: number }
  /** `host:port` or the path, for messages. */
  readonly name: string
  /** The `:authority` of requests: `host:port`, or the file name of the socket. */
  readonly authority: string
  /** Whether it uses TLS. Undefined if the scheme leaves that open: then the TLS options decide. */
  readonly isTls: boolean | undefined
}

const TLS_SCHEMES = /^(https|unixs):/i
const PLAIN_SCHEMES = /^http:/i
const PORT_MAX = 65_535

function invalidEndpoint(text: string, why: string): Error {
  return new Error(`endpoint ${JSON.stringify(text)}: ${why}`)
}

/** The host, without brackets, and the port of `host:port`, `[v6]:port`. */
function hostAndPort(text: string, from: string): { host: string; port: number } {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]*)):(\d+)$/.exec(from) ?? []
  if (port === undefined) {
    const isBareV6 = /^[^[]*:.*:/.test(from)
    throw invalidEndpoint(
      text,
      isBareV6 ? 'an IPv6 address goes in brackets' : 'missing port in address',
    )
  }
  if (Number(port) > PORT_MAX) throw invalidEndpoint(text, `port ${port} is above ${PORT_MAX}`)
  return { host: bracketed ?? (plain || 'localhost'), port: Number(port) }
}

/**
 * Splits endpoints like etcdctl's `--endpoints`: comma-separated, and quoted if one contains a
 * comma. Empty entries are ignored.
 */
export function endpointsIn(given: string | readonly string[]): readonly string[] {
  const texts = typeof given === 'string' ? [given] : given
  return texts.flatMap((text) =>
    [...text.matchAll(/\s*"((?:[^"]|"")*)"|[^,]+/g)]
      .map(([bare, quoted]) => (quoted?.replaceAll('""', '"') ?? bare).trim())
      .filter((one) => one !== ''),
  )
}

/**
 * Parses `http://host:port`, `https://host:port`, `host:port`, `unix://path`, `unix:path` and their
 * `unixs` forms. The scheme is case-insensitive. Throws for any other form or a missing port.
 */
export function parseEndpoint(given: string): Endpoint {
  const text = given.trim()
  const isTls = TLS_SCHEMES.test(text) ? true : PLAIN_SCHEMES.test(text) ? false : undefined
  const path = /^unixs?:(?:\/\/)?(.*)$/is.exec(text)?.[1]
  if (path !== undefined) {
    if (path === '') throw invalidEndpoint(text, 'missing path of the socket')
    const authority = encodeURI(path.slice(path.lastIndexOf('/') + 1))
    return { text, address: { path }, name: path, authority, isTls }
  }
  const [, scheme, rest = text] = /^([^:/]*):\/\/(.*)$/s.exec(text) ?? []
  if (scheme !== undefined && !/^https?$/i.test(scheme))
    throw invalidEndpoint(text, `unknown scheme ${JSON.stringify(scheme)}`)
  const name = rest.replace(/[/?#].*$/s, '')
  // In a URL, the `%` before the zone of an IPv6 address is escaped.
  const address = hostAndPort(text, scheme === undefined ? name : decode(name))
  return { text, address, name, authority: name, isTls }
}
