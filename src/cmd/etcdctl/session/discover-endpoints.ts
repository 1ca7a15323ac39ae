import type { Console } from '../../../cli/console.js'
import { goQuote } from '../../../cli/go-value.js'

interface DiscoveryOptions {
  readonly domain: string
  /** Selects one of several clusters in the domain. May be empty. */
  readonly name: string
  /** Whether to accept URLs without TLS. */
  readonly isInsecure: boolean
}

/** The client URLs in the SRV records of a domain. Rejects when there is no record. */
export async function discoverEndpoints(
  { domain, name, isInsecure }: DiscoveryOptions,
  console: Console,
): Promise<readonly string[]> {
  // Loaded on demand: few invocations need DNS discovery.
  const { SystemDns } = await import('../../../discovery/dns-lookups.js')
  const { clientEndpoints } = await import('../../../discovery/client-endpoints.js')
  const lookup = { domain, serviceName: name, lookups: new SystemDns(), random: Math.random }
  const found = (await clientEndpoints(lookup)).map(({ url }) => url)
  if (isInsecure) return found
  return found.filter((url) => {
    if (url.startsWith('https://')) return true
    console.err(`ignoring discovered insecure endpoint ${goQuote(url)}\n`)
    return false
  })
}
