/** The discovery protocol: the members of a new cluster find each other under a shared token. */
import { goDuration } from '../base/format/go-duration.js'
import { INT64, parseInteger } from '../cli/go-value.js'
import { goTextOf } from '../client/client-error.js'
import { parseUrlsByName } from '../config/urls/initial-cluster.js'
import { sleep } from '../platform/timers.js'
import {
  badSizeKey,
  DiscoveryError,
  duplicateName,
  fullCluster,
  tooManyRetries,
} from './discovery-error.js'

export interface Registrant {
  readonly key: string
  /** `name=url,...` */
  readonly value: string
  /** Increases with each registration. */
  readonly order: number
}

/** The state of a token in the discovery service. */
export interface Registered {
  readonly size: number
  readonly members: Registrant[]
  /** The v2 index or v3 revision at which the state was read. */
  readonly index: number
}

/** A discovery service as seen by one member of a new cluster. Its log messages are etcd's. */
export interface Registry {
  /** The key under which this member registers. */
  readonly ownKey: string
  read(): Promise<Registered>
  register(config: string): Promise<void>
  /** Waits for further registrations, and adds them until the cluster is complete. */
  gather(registered: Registered): Promise<void>
  /** Whether a retry may succeed. */
  isTransient(error: unknown): boolean
  logRetry(reason: string, backoff: string): void
  /** The error for a registration that is not a valid URL. */
  readonly badUrl: () => DiscoveryError
}

/** Sleeps for `ms` milliseconds. Tests replace it. */
export type Pause = (ms: number) => Promise<unknown>

/** etcd's retry limit, which is unlimited in practice. */
const RETRIES_MAX = 2 ** 32 - 1
/** The backoff stops growing at this retry, at 256 s. */
const GROWING_RETRIES_MAX = 8

/**
 * Parses the cluster size. Rejects 0, with which etcd's members crash after they have registered.
 */
export function parseSize(text: string): number {
  const size = /^\+?\d+$/.test(text) ? parseInteger(String(BigInt(text)), INT64) : undefined
  if (size?.kind !== 'value' || size.value === 0) throw badSizeKey()
  return size.value
}

const inOrder = (members: readonly Registrant[]): Registrant[] =>
  [...members].sort((left, right) => left.order - right.order)

export class Discovery {
  readonly #registry: Registry
  readonly #pause: Pause
  #retries = 0

  constructor(registry: Registry, pause: Pause = sleep) {
    this.#registry = registry
    this.#pause = pause
  }

  /**
   * Registers this member and waits for the others, retrying indefinitely while the service is
   * unreachable. Returns a value for `--initial-cluster`. Rejects with a DiscoveryError.
   */
  join(config: string): Promise<string> {
    return orDiscoveryError(async () => {
      // If the cluster is full already, this member must not register.
      await this.#readState(true)
      await this.#retry('register member itself', () => this.#registry.register(config))
      return this.#awaitCluster(true)
    })
  }

  /** Like `join`, for a process that is not a member. It writes nothing. */
  cluster(): Promise<string> {
    return orDiscoveryError(() => this.#awaitCluster(false))
  }

  async #awaitCluster(isJoining: boolean): Promise<string> {
    for (;;) {
      const { isFull, ...registered } = await this.#readState(isJoining)
      try {
        if (!isFull) await this.#registry.gather(registered)
        return this.#clusterOf(registered)
      } catch (error) {
        await this.#backOff(error, 'waiting for other nodes')
      }
    }
  }

  /**
   * The first `size` registrants form the cluster. `isFull`: it is complete without this member.
   */
  async #readState(isJoining: boolean): Promise<Registered & { readonly isFull: boolean }> {
    const { size, index, members } = await this.#retry('cluster status check', () =>
      this.#registry.read(),
    )
    const all = inOrder(members)
    const at = all.findIndex(({ key }) => key === this.#registry.ownKey)
    const isFull = (at < 0 ? all.length : at) >= size
    if (isFull && isJoining) throw fullCluster()
    return { size, index, members: all.slice(0, size), isFull }
  }

  #clusterOf({ size, members }: Registered): string {
    const first = inOrder(members).slice(0, size)
    const text = first.map(({ value }) => value).join(',')
    const parsed = parseUrlsByName(text)
    if (parsed.kind === 'refused') throw this.#registry.badUrl()
    // etcd's v3 discovery does not check this, and such members never find each other.
    if (parsed.value.size < first.length) throw duplicateName()
    return text
  }

  /** Retries with backoff until the attempt succeeds or fails permanently. */
  async #retry<Result>(reason: string, attempt: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        const result = await attempt()
        this.#retries = 0
        return result
      } catch (error) {
        await this.#backOff(error, reason)
      }
    }
  }

  /** Waits 2 s, 4 s and so on up to 256 s. Rejects if the error is permanent. */
  async #backOff(error: unknown, reason: string): Promise<void> {
    if (error instanceof DiscoveryError || !this.#registry.isTransient(error)) throw error
    if (this.#retries >= RETRIES_MAX) throw tooManyRetries()
    this.#retries += 1
    const pauseMs = 1000 * 2 ** Math.min(this.#retries, GROWING_RETRIES_MAX)
    this.#registry.logRetry(reason, goDuration(pauseMs))
    await this.#pause(pauseMs)
  }
}

/** Runs a step and converts any error to a DiscoveryError. */
export async function orDiscoveryError<Result>(run: () => Promise<Result>): Promise<Result> {
  try {
    return await run()
  } catch (error) {
    if (error instanceof DiscoveryError) throw error
    throw new DiscoveryError('other', goTextOf(error), { cause: error })
  }
}
