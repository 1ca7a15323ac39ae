/** The members of a cluster from the SRV records of a domain. */
import { isIP, isIPv6 } from 'node:net'
import { isError } from '../base/any-realm.js'
import { type ServerUrl, urlTexts } from '../config/urls/server-url.js'
import type { Log } from '../ports/log.js'
import type { DnsLookups, SrvRecord } from './dns-lookups.js'

interface SrvClusterOptions {
  /** `--discovery-srv`. */
  readonly domain: string
  /** `--discovery-srv-name`: a suffix for the service names; '' = none. */
  readonly service: string
  /**
   * This member's name, assigned to the record that resolves to one of its advertised addresses.
   */
  readonly name: string
  readonly advertisedUrls: readonly ServerUrl[]
  readonly lookups: DnsLookups
  readonly log: Log
  /** Returns a number in [0, 1). Records of equal priority are ordered randomly. */
  readonly random: () => number
}

type Scheme = 'http' | 'https'

/** Removes and returns a random record, with a probability proportional to its weight. */
function pickByWeight(left: SrvRecord[], random: () => number): SrvRecord | undefined {
  const sum = left.reduce((total, { weight }) => total + weight, 0)
  let point = Math.floor(random() * sum)
  const at = left.findIndex(({ weight }) => {
    point -= weight
    return point < 0
  })
  return left.splice(Math.max(at, 0), 1)[0]
}

/** Sorts by priority, and randomly by weight within one (RFC 2782). */
export function orderRecords(
  records: readonly SrvRecord[],
  random: () => number,
): readonly SrvRecord[] {
  const groups = new Map<number, SrvRecord[]>()
  for (const record of records) {
    groups.set(record.priority, [...(groups.get(record.priority) ?? []), record])
  }
  const ordered: SrvRecord[] = []
  for (const [, group] of [...groups].sort(([left], [right]) => left - right)) {
    const left = group.sort((one, other) => one.weight - other.weight)
    for (;;) {
      const picked = pickByWeight(left, random)
      if (picked === undefined) break
      ordered.push(picked)
    }
  }
  return ordered
}

const hostPort = (host: string, port: number): string =>
  isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`

/** SRV targets are fully qualified, so search domains must not apply. */
const rooted = (target: string): string => (isIP(target) === 0 ? `${target}.` : target)

/**
 * Returns `name=url` for each record of one service. A record that resolves to an advertised
 * address gets this member's name, and the others are numbered from 0. A record is skipped if its
 * host does not resolve, or if it matches this member under another scheme. That error is thrown
 * only if no record remains.
 */
async function pairsOf(
  scheme: Scheme,
  service: string,
  options: SrvClusterOptions,
): Promise<readonly string[]> {
  const { domain, name, advertisedUrls, lookups } = options
  const own = new Map<string, ServerUrl>()
  for (const url of advertisedUrls) own.set(await lookups.address(url.host), url)
  const fail = (reason: unknown): Error => {
    const text = isError(reason) ? reason.message : String(reason)
    return new Error(`error querying DNS SRV records for _${service} ${text}`, { cause: reason })
  }
  const records = await lookups.srv(service, domain).catch((error: unknown) => {
    throw fail(error)
  })
  const pairs: string[] = []
  let failure: unknown
  let number = 0
  for (const { target, port } of orderRecords(records, options.random)) {
    const address = hostPort(target, port)
    try {
      const advertised = own.get(await lookups.address(hostPort(rooted(target), port)))
      let memberName = name
      if (advertised === undefined || name === '') {
        memberName = String(number)
        number += 1
      }
      if (advertised !== undefined && advertised.scheme !== scheme) {
        throw new Error(
          `bootstrap at ${scheme}://${address} from DNS for ${service} has scheme mismatch with ` +
            `expected peer ${advertised.text}`,
        )
      }
      pairs.push(`${memberName}=${scheme}://${address}`)
    } catch (error) {
      failure = error
    }
  }
  if (pairs.length === 0 && failure !== undefined) throw fail(failure)
  return pairs
}

interface QueryResult {
  readonly pairs: readonly string[]
  readonly failure: Error | undefined
}

async function query(
  scheme: Scheme,
  service: string,
  before: readonly string[],
  options: SrvClusterOptions,
): Promise<QueryResult> {
  let pairs: readonly string[] = []
  let failure: Error | undefined
  try {
    pairs = await pairsOf(scheme, service, options)
  } catch (error) {
    failure = isError(error) ? error : new Error(String(error))
  }
  options.log.info(
    `get cluster for ${scheme === 'https' ? 'etcd-server-ssl' : 'etcd-server'} SRV`,
    {
      'service-scheme': scheme,
      'service-name': service,
      'server-name': options.name,
      'discovery-srv': options.domain,
      'advertise-peer-urls': urlTexts(options.advertisedUrls),
      'found-cluster': [...before, ...pairs],
      ...(failure === undefined ? {} : { error: failure.message }),
    },
  )
  return { pairs, failure }
}

/** The result of SRV discovery. */
export interface SrvCluster {
  /** `name=url` of each member; empty = nothing was found. */
  readonly pairs: readonly string[]
  /** Lookup errors, which may accompany results: often only one of the two services exists. */
  readonly failure: string | undefined
}

/** Queries the TLS and the plaintext service and merges their records. Logs as etcd does. */
export async function findSrvCluster(options: SrvClusterOptions): Promise<SrvCluster> {
  const suffix = options.service === '' ? '' : `-${options.service}`
  const secure = await query('https', `etcd-server-ssl${suffix}`, [], options)
  const plain = await query('http', `etcd-server${suffix}`, secure.pairs, options)
  const failures = [secure.failure, plain.failure].flatMap((failure) => failure?.message ?? [])
  const pairs = [...secure.pairs, ...plain.pairs]
  if (failures.length === 0) return { pairs, failure: undefined }
  const failure = failures.join('; ')
  options.log.warn('failed to resolve during SRV discovery', {
    error: failure,
    ...(failures.length > 1 ? { errorCauses: failures.map((error) => ({ error })) } : {}),
  })
  return { pairs, failure }
}
