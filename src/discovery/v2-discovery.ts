/** Discovery through the keys of a v2 API. */
import { basename } from 'node:path/posix'
import { quoteGo } from '../base/format/go-json.js'
import { parseGoUrl } from '../base/net/go-url.js'
import { ClusterClient, V2Rejection, V2Unavailable } from '../client/v2/cluster-client.js'
import { KEY_EXISTS, type KeyNode, nextEvent, requestKey } from '../client/v2/keys.js'
import { cleanPath } from '../core/v2store/node-path.js'
import { parseTarget } from '../net/http1/request/go-path.js'
import type { Log, LogFields } from '../ports/log.js'
import {
  Discovery,
  type Pause,
  parseSize,
  type Registered,
  type Registrant,
  type Registry,
} from './discovery.js'
import { badEndpoint, DiscoveryError, duplicateId, invalidUrl } from './discovery-error.js'
import { parseProxyRoute } from './discovery-proxy.js'

const CONFIG = '_config'
/** Actions that create a key. */
const CREATIONS: readonly string[] = ['create', 'set']
/** Timeout of requests other than watches, ms. */
const REQUEST_TIMEOUT_MS = 5000
/** A directory of 1,000 members stays far below this. */
const RESPONSE_BYTES_MAX = 1024 * 1024

interface V2DiscoveryOptions {
  /** `--discovery`: the token's URL. */
  readonly url: string
  /** `--discovery-proxy`; '' = none. */
  readonly proxy: string
  /** This member's id in hex, as etcd prints it; '0' for a process that does not join. */
  readonly memberId: string
  readonly log: Log
  /** Replaced in tests. */
  readonly pause?: Pause
}

const registrantOf = ({ key = '', value = '', createdIndex = 0 }: KeyNode): Registrant => ({
  key: basename(key),
  value,
  order: createdIndex,
})

/** A response that is not JSON does not come from a discovery service. */
function rethrowAsBadEndpoint(error: unknown): never {
  throw error instanceof V2Rejection && error.code === undefined ? badEndpoint() : error
}

class V2Registry implements Registry {
  readonly badUrl = invalidUrl
  readonly ownKey: string
  readonly #client: ClusterClient
  readonly #log: Log
  /** The URL of the token without its path. */
  readonly #endpoint: string
  readonly #token: string
  /** The index of the service at which this member registered. */
  #registeredAt: number | undefined

  /** Throws a DiscoveryError when URL or proxy cannot be read. */
  constructor({ url, proxy, memberId, log }: V2DiscoveryOptions) {
    const parsed = parseGoUrl(url)
    if (parsed.kind === 'refused') throw new DiscoveryError('other', parsed.reason)
    const { scheme, host, path, query } = parsed.value
    const by = parseProxyRoute(proxy)
    if (by.kind === 'refused') throw new DiscoveryError('other', by.reason)
    const { proxyUrl, route } = by.value
    if (proxyUrl !== undefined) log.info('running proxy with discovery', { 'proxy-url': proxyUrl })
    const origin = scheme === '' ? '' : `${scheme}://${host}`
    this.#endpoint = query === '' ? origin : `${origin}?${query}`
    const token = parseTarget(scheme === '' && path === '' ? `/${url}` : path || '/')
    if (token === undefined)
      throw new DiscoveryError('other', `parse ${quoteGo(url)}: invalid URL escape`)
    this.#token = cleanPath(token.path)
    this.ownKey = memberId
    this.#log = log
    this.#client = new ClusterClient({
      endpoints: [this.#endpoint],
      route,
      totalTimeoutMs: REQUEST_TIMEOUT_MS,
      responseBytesMax: RESPONSE_BYTES_MAX,
    })
  }

  async read(): Promise<Registered> {
    const sizePath = this.#path(`${CONFIG}/size`)
    const { value = '' } = (await this.#get(sizePath).catch(rethrowAsBadEndpoint)).node
    const size = parseSize(value)
    const { node, index } = await this.#get(this.#token)
    const members = (node.nodes ?? []).map(registrantOf).filter(({ key }) => key !== CONFIG)
    return { size, members, index }
  }

  async register(config: string): Promise<void> {
    const path = this.#path(this.ownKey)
    this.#registeredAt ??= await this.#create(path, config)
    // The service may be a cluster, and the member that responds next may not have the key yet.
    await nextEvent(this.#client, { path, index: this.#registeredAt, recursive: false })
  }

  async gather({ size, members, index }: Registered): Promise<void> {
    for (const { key } of members) this.#announce(key)
    let next = index + 1
    while (members.length < size) {
      this.#report('found peers from discovery server; waiting for more', {
        'found-peers': members.length,
        'needed-peers': size - members.length,
      })
      const wait = { path: this.#token, index: next, recursive: true }
      const event = nextEvent(this.#client, wait)
      const { action, node } = await this.#orWarn('error while waiting for peers', {}, event)
      next = (node.modifiedIndex ?? 0) + 1
      const member = registrantOf(node)
      const isKnown = members.some(({ key }) => key === member.key)
      // The watch also reports changes to `_config`.
      const isConfig = node.key?.split('/').includes(CONFIG) === true
      if (!CREATIONS.includes(action) || isKnown || isConfig) continue
      this.#announce(member.key)
      members.push(member)
    }
    this.#report('found all needed peers from discovery server', { 'found-peers': members.length })
  }

  /**
   * Only an unavailable service is transient. A rejection, or a write of unknown outcome, is final.
   */
  isTransient(error: unknown): boolean {
    return error instanceof V2Unavailable && error.detail !== ''
  }

  logRetry(reason: string, backoff: string): void {
    this.#log.info('retry connecting to discovery service', {
      url: this.#endpoint,
      reason,
      backoff,
    })
  }

  #path(name: string): string {
    return cleanPath(`${this.#token}/${name}`)
  }

  #get(path: string): ReturnType<typeof requestKey> {
    const query = { quorum: 'false', recursive: 'false', sorted: 'false' }
    const response = requestKey(this.#client, { method: 'GET', path, query })
    return this.#orWarn('failed to get from discovery server', { path }, response)
  }

  async #create(path: string, value: string): Promise<number> {
    const query = { prevExist: 'false' }
    const ask = { method: 'PUT', path, query, body: { value }, isOneShot: true } as const
    try {
      return (await requestKey(this.#client, ask)).node.createdIndex ?? 0
    } catch (error) {
      throw error instanceof V2Rejection && error.code === KEY_EXISTS ? duplicateId() : error
    }
  }

  /** Logs a failure that will be retried. */
  #orWarn<Result>(message: string, fields: LogFields, call: Promise<Result>): Promise<Result> {
    return call.catch((error: unknown) => {
      if (error instanceof V2Unavailable && this.isTransient(error)) {
        const why = { error: error.message, 'err-detail': error.detail }
        this.#log.warn(message, { 'discovery-url': this.#endpoint, ...fields, ...why })
      }
      throw error
    })
  }

  #announce(name: string): void {
    const who = name === this.ownKey ? 'self' : 'peer'
    this.#report(`found ${who} from discovery server`, { [who]: name })
  }

  #report(message: string, fields: LogFields): void {
    this.#log.info(message, { 'discovery-url': this.#endpoint, ...fields })
  }
}

const discoveryBy = (options: V2DiscoveryOptions): Discovery =>
  new Discovery(new V2Registry(options), options.pause)

/** See `Discovery.join`. */
export async function joinByV2Discovery(
  options: V2DiscoveryOptions & Readonly<{ config: string }>,
): Promise<string> {
  return discoveryBy(options).join(options.config)
}

/** See `Discovery.cluster`. */
export async function clusterByV2Discovery(
  options: Omit<V2DiscoveryOptions, 'memberId'>,
): Promise<string> {
  return discoveryBy({ ...options, memberId: '0' }).cluster()
}
