/** DNS queries to the system's resolvers, with the error messages of Go's resolver. */

import { promises as dns, type LookupAddress } from 'node:dns'
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { isError } from '../base/any-realm.js'
import { joinHostPort } from '../base/net/host-port.js'
import { splitHostPort } from '../config/urls/server-url.js'
import { preferredAddress } from '../platform/dns/resolve-host.js'
import { fullNames, parseSearchDomains, type SearchDomains } from './search-domains.js'

export interface SrvRecord {
  /** Without a trailing dot. */
  readonly target: string
  readonly port: number
  /** Lower values are preferred. */
  readonly priority: number
  readonly weight: number
}

export interface DnsLookups {
  /** The SRV records of `_service._tcp.domain`, unordered. Rejects with Go's message. */
  srv(service: string, domain: string): Promise<readonly SrvRecord[]>
  /** Resolves `host:port` to `address:port`, preferring IPv4. Rejects with Go's message. */
  address(hostAndPort: string): Promise<string>
}

const RESOLV_CONF = '/etc/resolv.conf'
/** Go's defaults when resolv.conf has no `options`. */
const QUERY_TIMEOUT_MS = 5000
const QUERY_ATTEMPTS = 2
const DNS_PORT = 53
const PORT_MAX = 65_535

function systemSearchDomains(): SearchDomains {
  let text = ''
  try {
    text = readFileSync(RESOLV_CONF, 'utf8')
  } catch {
    // Without the file, the local resolver is used and there are no search domains.
  }
  return parseSearchDomains(text, hostname())
}

/** Why a query failed, in the wording of Go's resolver. */
function reasonOf(error: unknown): string {
  const code = isError(error) && 'code' in error ? error.code : undefined
  switch (code) {
    case 'ENOTFOUND':
    case 'ENODATA':
    case 'ENONAME':
      return 'no such host'
    case 'ESERVFAIL':
    case 'EREFUSED':
    case 'ENOTIMP':
    case 'EAI_AGAIN':
      return 'server misbehaving'
    case 'ETIMEOUT':
      return 'i/o timeout'
    case 'ECONNREFUSED':
      return 'connection refused'
    default:
      return isError(error) ? error.message : String(error)
  }
}

interface DnsOptions {
  /** Servers to query instead of the system's, each as `address:port`. */
  readonly servers?: readonly string[]
  readonly searchDomains?: SearchDomains
  /** Resolves a host name to addresses. Default: the system resolver, including /etc/hosts. */
  readonly lookupHost?: (host: string) => Promise<readonly LookupAddress[]>
}

/** DNS lookups with the system's configuration. */
export class SystemDns implements DnsLookups {
  readonly #resolver = new dns.Resolver({ timeout: QUERY_TIMEOUT_MS, tries: QUERY_ATTEMPTS })
  readonly #search: SearchDomains
  readonly #lookupHost: (host: string) => Promise<readonly LookupAddress[]>

  constructor(options: DnsOptions = {}) {
    if (options.servers !== undefined) this.#resolver.setServers(options.servers)
    this.#search = options.searchDomains ?? systemSearchDomains()
    this.#lookupHost = options.lookupHost ?? ((host) => dns.lookup(host, { all: true }))
  }

  async srv(service: string, domain: string): Promise<readonly SrvRecord[]> {
    const name = `_${service}._tcp.${domain}`
    let failure: unknown
    for (const full of fullNames(name, this.#search)) {
      try {
        const records = await this.#resolver.resolveSrv(full)
        return records.map(({ name: target, ...rest }) => ({ target, ...rest }))
      } catch (error) {
        failure = error
      }
    }
    throw this.#failure(name, failure)
  }

  async address(hostAndPort: string): Promise<string> {
    const split = splitHostPort(hostAndPort)
    if (split.kind === 'refused') throw new Error(split.reason)
    const { host, port } = split.value
    if (!/^\d+$/.test(port) || Number(port) > PORT_MAX) {
      throw new Error(`lookup tcp/${port}: unknown port`)
    }
    const address = isIP(host) === 0 ? await this.#addressOf(host) : host
    return joinHostPort(address, Number(port))
  }

  /** A fully qualified name is also tried without its trailing dot, as /etc/hosts lists it. */
  async #addressOf(host: string): Promise<string> {
    let failure: unknown
    for (const name of host.endsWith('.') ? [host, host.slice(0, -1)] : [host]) {
      try {
        const found = await this.#lookupHost(name)
        const best = preferredAddress(found)
        if (best !== undefined) return best
      } catch (error) {
        failure = error
      }
    }
    throw this.#failure(host, failure)
  }

  #failure(name: string, cause: unknown): Error {
    const [first = '127.0.0.1'] = this.#resolver.getServers()
    const hasPort = first.startsWith('[') ? first.includes(']:') : first.split(':').length === 2
    const server = hasPort ? first : joinHostPort(first, DNS_PORT)
    return new Error(`lookup ${name} on ${server}: ${reasonOf(cause)}`, { cause })
  }
}
