/** Discovery through the gRPC API of an etcd cluster. */
import { revision } from '../base/ids.js'
import type { EtcdClient } from '../client/client.js'
import { goTextOf } from '../client/client-error.js'
import { boundsOf, bytesOf } from '../client/keys.js'
import { METHODS } from '../client/methods.js'
import type { V3DiscoveryConfig } from '../config/server-config.js'
import { cleanPath } from '../core/v2store/node-path.js'
import type { Log, LogFields } from '../ports/log.js'
import type { KeyValue } from '../wire/mvccpb.js'
import {
  Discovery,
  orDiscoveryError,
  type Pause,
  parseSize,
  type Registered,
  type Registrant,
  type Registry,
} from './discovery.js'
import { DiscoveryError, invalidPeerUrl, sizeNotFound } from './discovery-error.js'
import { createServiceClient } from './v3-client.js'

interface V3DiscoveryOptions {
  readonly service: V3DiscoveryConfig
  /** This member's id in hex, as etcd prints it; '0' for a process that does not join. */
  readonly memberId: string
  readonly log: Log
  /** Replaced in tests. */
  readonly pause?: Pause
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('utf8').trim()

class V3Registry implements Registry {
  readonly badUrl = invalidPeerUrl
  readonly ownKey: string
  readonly #client: EtcdClient
  /** The timeout of each call. */
  readonly #callOptions: { readonly timeoutMs: number }
  readonly #log: Log
  readonly #common: LogFields
  readonly #sizeKey: string
  readonly #membersPrefix: string

  constructor(
    client: EtcdClient,
    common: LogFields,
    { service, memberId, log }: V3DiscoveryOptions,
  ) {
    this.#client = client
    this.#callOptions = { timeoutMs: service.requestTimeoutMs }
    this.#log = log
    this.#common = common
    const cluster = cleanPath(`/_etcd/registry/${service.token}`)
    this.#sizeKey = `${cluster}/_config/size`
    this.#membersPrefix = `${cluster}/members`
    this.ownKey = `${this.#membersPrefix}/${memberId}`
  }

  async read(): Promise<Registered> {
    const [clusterSizeKey, membersKeyPrefix] = [this.#sizeKey, this.#membersPrefix]
    const sizes = await this.#orWarn(
      'failed to get cluster size from discovery service',
      { clusterSizeKey },
      () => this.#client.call(METHODS.range, boundsOf(clusterSizeKey), this.#callOptions),
    )
    const [found] = sizes.kvs
    if (found === undefined) throw sizeNotFound()
    const size = parseSize(textOf(found.value))
    const { kvs, header } = await this.#orWarn(
      'failed to get cluster members from discovery service',
      { membersKeyPrefix },
      () =>
        this.#client.call(METHODS.range, boundsOf({ prefix: membersKeyPrefix }), this.#callOptions),
    )
    const members: Registrant[] = []
    for (const keyValue of kvs) this.#add(members, keyValue)
    return { size, members, index: header?.revision ?? 0 }
  }

  async register(memberInfo: string): Promise<void> {
    const memberKey = this.ownKey
    await this.#orWarn(
      'failed to register members itself to the discovery service',
      { memberKey },
      () =>
        this.#client.call(
          METHODS.put,
          { key: bytesOf(memberKey), value: bytesOf(memberInfo) },
          this.#callOptions,
        ),
    )
    const fields = { ...this.#common, memberKey, memberInfo }
    this.#log.info('register member itself successfully', fields)
  }

  async gather({ size, members, index }: Registered): Promise<void> {
    if (members.length >= size) return
    const report = (message: string): void =>
      this.#log.info(message, {
        ...this.#common,
        clusterSize: size,
        'found-peers': members.length,
      })
    report('waiting for peers from discovery service')
    await this.#orWarn('error while waiting for peers', {}, async () => {
      const range = boundsOf({ prefix: this.#membersPrefix })
      const watch = this.#client.watch({ ...range, startRevision: revision(index + 1) })
      for await (const { canceled, cancelReason, events } of watch) {
        if (canceled) throw new Error(cancelReason || 'the watch was canceled')
        for (const { type, kv } of events)
          if (type === 'PUT' && kv !== undefined) this.#add(members, kv)
        if (members.length >= size) return
      }
    })
    report('found all needed peers from discovery service')
  }

  isTransient(): boolean {
    return true
  }

  logRetry(reason: string, backoff: string): void {
    const fields = { ...this.#common, reason, backoff }
    this.#log.warn('retry connecting to discovery service', fields)
  }

  /** Adds a registration, unless it is invalid or a duplicate. */
  #add(members: Registrant[], { key, value, createRevision: order }: KeyValue): void {
    const member = { key: textOf(key), value: textOf(value), order }
    const fields = { ...this.#common, memberKey: member.key, memberInfo: member.value }
    if (!member.value.includes('=')) {
      this.#log.warn('invalid peer info returned from discovery service', fields)
    } else if (members.some((known) => known.key === member.key)) {
      this.#log.warn('found duplicate peer from discovery service', fields)
    } else {
      members.push(member)
      this.#log.info('found peer from discovery service', fields)
    }
  }

  /** Logs a failed call. */
  async #orWarn<Result>(
    message: string,
    fields: LogFields,
    call: () => Promise<Result>,
  ): Promise<Result> {
    try {
      return await call()
    } catch (error) {
      this.#log.warn(message, { ...this.#common, ...fields, error: goTextOf(error) })
      throw error
    }
  }
}

async function discover(
  options: V3DiscoveryOptions,
  outcomes: Readonly<{ done: string; failed: string }>,
  run: (discovery: Discovery) => Promise<string>,
): Promise<string> {
  const { service, log, pause } = options
  const common = {
    'discovery-token': service.token,
    'discovery-endpoints': service.endpoints.join(','),
  }
  const client = await orDiscoveryError(async () => createServiceClient(service, log))
  try {
    const cluster = await run(new Discovery(new V3Registry(client, common, options), pause))
    log.info(outcomes.done, { ...common, cluster })
    return cluster
  } catch (error) {
    if (error instanceof DiscoveryError)
      log.error(outcomes.failed, { ...common, cluster: '', error: error.reason })
    throw error
  } finally {
    await client.close()
  }
}

/** See `Discovery.join`. */
export function joinByV3Discovery(
  options: V3DiscoveryOptions & Readonly<{ config: string }>,
): Promise<string> {
  const done = 'discovery joined cluster successfully'
  const failed = 'discovery failed to join cluster'
  return discover(options, { done, failed }, (discovery) => discovery.join(options.config))
}

/** See `Discovery.cluster`. */
export function clusterByV3Discovery(
  options: Omit<V3DiscoveryOptions, 'memberId'>,
): Promise<string> {
  const done = 'discovery got cluster successfully'
  const failed = 'discovery failed to get cluster'
  return discover({ ...options, memberId: '0' }, { done, failed }, (discovery) =>
    discovery.cluster(),
  )
}
