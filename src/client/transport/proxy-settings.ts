/** Selects the proxy for a server from the environment variables that Go programs read. */
import { BlockList, isIP } from 'node:net'
import { domainToASCII } from 'node:url'

export type Environment = Readonly<Record<string, string | undefined>>

/** The host and port of a server. */
export interface Target {
  readonly host: string
  readonly port: number
}

export interface HttpProxy extends Target {
  /** The value of the Proxy-Authorization header. */
  readonly authorization: string | undefined
  /** The host and port as configured, without a password. */
  readonly name: string
}

const variable = (environment: Environment, name: string): string =>
  environment[name.toLowerCase()] || environment[name] || ''

const DEFAULT_PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 }

/** The server of an http or https URL. */
export const targetOf = (url: Pick<URL, 'hostname' | 'port' | 'protocol'>): Target => ({
  host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
  port: url.port === '' ? (DEFAULT_PORTS[url.protocol] ?? 0) : Number(url.port),
})

/** Reads `http://user:password@host:port` or `host:port`. Throws when it is neither. */
function parseProxy(variable: string, text: string): URL {
  const whole = /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : `http://${text}`
  const url = URL.canParse(whole) ? new URL(whole) : undefined
  if (url !== undefined && url.protocol in DEFAULT_PORTS) return url
  // The value may contain a password, so the error omits it.
  throw new Error(`${variable} is not of the form http://host:port`)
}

/** The address and credentials of the proxy at this URL. */
export function httpProxy(url: URL): HttpProxy {
  const user = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`
  return {
    ...targetOf(url),
    authorization: user === ':' ? undefined : `Basic ${Buffer.from(user).toString('base64')}`,
    name: url.host,
  }
}

/** The host and, if it has one, the port of an entry of NO_PROXY. */
function exceptionOf(entry: string): { readonly host: string; readonly port: string } {
  if (isIP(entry) !== 0) return { host: entry, port: '' }
  const [, bracketed, plain = entry, port = ''] =
    /^(?:\[(.*)\]|([^:]*))(?::(\d*))?$/.exec(entry) ?? []
  return { host: bracketed ?? plain, port }
}

function isInNetwork(host: string, entry: string): boolean {
  const [, network = '', bits = ''] = /^(.*)\/(\d+)$/.exec(entry) ?? []
  const family = isIP(network) === 6 ? 'ipv6' : 'ipv4'
  if (isIP(network) === 0 || Number(bits) > (family === 'ipv6' ? 128 : 32)) return false
  const list = new BlockList()
  list.addSubnet(network, Number(bits), family)
  return list.check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4')
}

/** Whether a NO_PROXY entry (an address, a network or a domain) matches this server. */
function isExcepted({ host, port }: Target, entry: string): boolean {
  if (entry === '*') return true
  if (isIP(host) !== 0 && entry.includes('/')) return isInNetwork(host, entry)
  const exception = exceptionOf(entry)
  if (exception.host === '' || (exception.port !== '' && Number(exception.port) !== port))
    return false
  if (isIP(host) !== 0 || isIP(exception.host) !== 0) return exception.host === host
  const domain = exception.host.replace(/^\*\./, '.')
  const suffix = domain.startsWith('.') ? domain : `.${domain}`
  return `${domain.startsWith('.') ? '' : '.'}${host}`.endsWith(suffix)
}

const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'))

/**
 * The proxy URL for a server. Undefined if NO_PROXY matches the server or it is a loopback address.
 * Throws if the variable is malformed.
 */
export function proxyUrlTo(
  server: Target,
  environment: Environment,
  by: 'HTTP_PROXY' | 'HTTPS_PROXY',
): URL | undefined {
  const proxy = variable(environment, by)
  if (proxy === '') return undefined
  const host = (domainToASCII(server.host) || server.host).toLowerCase()
  if (isLoopback(host)) return undefined
  const exceptions = variable(environment, 'NO_PROXY').toLowerCase().split(',')
  const isDirect = exceptions.some((entry) => isExcepted({ ...server, host }, entry.trim()))
  return isDirect ? undefined : parseProxy(by, proxy)
}

/** The proxy for gRPC, which uses HTTPS_PROXY even without TLS, and never HTTP_PROXY. */
export function proxyTo(server: Target, environment: Environment): HttpProxy | undefined {
  const url = proxyUrlTo(server, environment, 'HTTPS_PROXY')
  return url === undefined ? undefined : httpProxy(url)
}
