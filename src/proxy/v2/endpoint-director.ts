import { type DialUrl, parseDialUrl } from '../../net/peer/http/dial-url.js'
import { setTimeout } from '../../platform/timers.js'
import type { Entropy } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'

/** Refresh interval while no endpoint is available, ms. */
const REFRESH_WHILE_EMPTY_MS = 1000
/** As in etcd, only an interval at least as long as the default is shortened that way. */
const SHORTENED_INTERVAL_MS_MIN = 30_000
/** An interval of 0 would poll the members without a pause, as etcd does. */
const REFRESH_INTERVAL_MS_MIN = 100

interface DirectorOptions {
  /** Fetches the members' current client URLs; empty if no member responds. */
  readonly findUrls: () => Promise<readonly string[]>
  /** How long a failed endpoint is skipped, ms. */
  readonly failureWaitMs: number
  /** Interval for refreshing the endpoints, ms; values below 100 count as 100. */
  readonly refreshIntervalMs: number
  /** Shuffles the endpoints. */
  readonly entropy: Entropy
  readonly log: Log
}

/** One member that requests can be sent to. */
export class Endpoint {
  readonly url: DialUrl
  /** The URL as the member advertised it, without a trailing slash. */
  readonly text: string
  readonly #failureWaitMs: number
  readonly #log: Log
  #isAvailable = true
  #timer: NodeJS.Timeout | undefined

  constructor(text: string, options: DirectorOptions) {
    this.url = parseDialUrl(text)
    this.text = text
    this.#failureWaitMs = options.failureWaitMs
    this.#log = options.log
  }

  get isAvailable(): boolean {
    return this.#isAvailable
  }

  /** A request could not be sent: the endpoint is skipped for `failureWaitMs`. */
  markFailed(): void {
    if (!this.#isAvailable) return
    this.#isAvailable = false
    this.#log.info('marked endpoint unavailable', { endpoint: this.text })
    this.#timer = setTimeout(() => {
      this.#isAvailable = true
      this.#log.info('marked endpoint available, to retest connectivity', { endpoint: this.text })
    }, this.#failureWaitMs)
    this.#timer.unref()
  }

  /** Stops its timer: this endpoint is not used any more. */
  dispose(): void {
    clearTimeout(this.#timer)
  }
}

function shuffled<Item>(items: readonly Item[], entropy: Entropy): Item[] {
  const mixed: Item[] = []
  for (const item of items) {
    const at = entropy.below(mixed.length + 1)
    const moved = mixed[at]
    mixed[at] = item
    if (moved !== undefined) mixed.push(moved)
  }
  return mixed
}

/**
 * Keeps the list of the members' client URLs up to date, and skips those that failed recently. A
 * refresh makes all endpoints available again.
 */
export class EndpointDirector {
  readonly #options: DirectorOptions
  #endpoints: readonly Endpoint[] = []
  #timer: NodeJS.Timeout | undefined
  #isStopped = false
  #hasFound = false

  constructor(options: DirectorOptions) {
    this.#options = options
  }

  /** Fetches the endpoints once, then refreshes them periodically. */
  async start(): Promise<void> {
    await this.#refresh()
    this.#schedule()
  }

  /** In the order in which to try them. The order is stable between refreshes. */
  available(): readonly Endpoint[] {
    return this.#endpoints.filter(({ isAvailable }) => isAvailable)
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
    for (const endpoint of this.#endpoints) endpoint.dispose()
  }

  async #refresh(): Promise<void> {
    const { findUrls, entropy, log } = this.#options
    const urls = await findUrls()
    if (this.#isStopped) return
    const found: Endpoint[] = []
    for (const text of urls) {
      const endpoint = new Endpoint(text, this.#options)
      const { problem } = endpoint.url
      if (problem === undefined) found.push(endpoint)
      else log.info('upstream URL invalid', { url: text, error: problem })
    }
    for (const endpoint of this.#endpoints) endpoint.dispose()
    this.#endpoints = shuffled(found, entropy)
  }

  #schedule(): void {
    if (this.#isStopped) return
    const { refreshIntervalMs, log } = this.#options
    const available = this.available()
    if (available.length > 0 && !this.#hasFound) {
      this.#hasFound = true
      log.info('endpoints found', { endpoints: available.map(({ text }) => text) })
    }
    const isShortened = available.length === 0 && refreshIntervalMs >= SHORTENED_INTERVAL_MS_MIN
    const waitMs = isShortened
      ? REFRESH_WHILE_EMPTY_MS
      : Math.max(refreshIntervalMs, REFRESH_INTERVAL_MS_MIN)
    this.#timer = setTimeout(() => void this.#refresh().then(() => this.#schedule()), waitMs)
  }
}
