/** The client endpoints of a cluster from the SRV records of a domain. */
import { failureText } from '../base/failure-text.js'
import type { DnsLookups } from './dns-lookups.js'
import { orderRecords } from './srv-cluster.js'

/** A client endpoint and the fields of its SRV record. */
export interface SrvEndpoint {
  readonly host: string
  readonly port: number
  /** Lower values are preferred. */
  readonly priority: number
  readonly weight: number
  /** `https://host:port`, or http. */
  readonly url: string
}

export interface SrvLookup {
  /** `--discovery-srv`; not ''. */
  readonly domain: string
  /** `--discovery-srv-name`; '' = none. */
  readonly serviceName: string
  readonly lookups: DnsLookups
  /** Returns a number in [0, 1). Records of equal priority are ordered randomly. */
  readonly random: () => number
}

const SERVICES = [
  ['https', 'etcd-client-ssl'],
  ['http', 'etcd-client'],
] as const

/** Returns the endpoints, those with TLS first. Rejects if neither service has records. */
export async function clientEndpoints(options: SrvLookup): Promise<readonly SrvEndpoint[]> {
  const { domain, serviceName, lookups, random } = options
  const found: SrvEndpoint[] = []
  const failures: string[] = []
  for (const [scheme, base] of SERVICES) {
    const service = serviceName === '' ? base : `${base}-${serviceName}`
    try {
      for (const record of orderRecords(await lookups.srv(service, domain), random)) {
        const { port, priority, weight } = record
        const host = record.target.replace(/\.$/, '')
        found.push({ host, port, priority, weight, url: `${scheme}://${host}:${port}` })
      }
    } catch (error) {
      failures.push(failureText(error))
    }
  }
  if (failures.length === SERVICES.length) {
    throw new Error(`dns lookup errors: ${failures.join(' and ')}`)
  }
  return found
}
