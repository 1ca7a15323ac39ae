import { type Metric, Registry } from 'prom-client'
import { invariant } from '../../base/invariant.js'
import { SingleFlight } from '../../base/scheduling/single-flight.js'
import { goRuntimeFamilies } from './go-runtime-metrics.js'
import { FAMILIES, type Family, type MetricName } from './metric-families.js'
import { familiesOf, metricsText } from './metrics-text.js'
import type { PlainHistogram } from './plain-histogram.js'
import { collectProcessMetrics } from './process-metrics.js'
import { type Labels, type Series, SeriesFamily } from './series-family.js'

/** Node.js cannot query the limit. This is the value that Go reports for "unlimited". */
const VIRTUAL_MEMORY_UNLIMITED = 2 ** 64

/** Status codes of Go's scrape handler. Their series exist from startup. */
const SCRAPE_CODES = [200, 500, 503] as const

const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

let processRegistry: Registry | undefined

/** Process metrics such as memory and CPU time are collected once and shared by all members. */
function processMetrics(): Registry {
  if (processRegistry === undefined) {
    processRegistry = new Registry()
    collectProcessMetrics(processRegistry)
  }
  return processRegistry
}

/** Adds a member's families to a program's registry, and the process metrics that it lacks. */
function addToRegistry(registry: Registry, families: Iterable<SeriesFamily>): void {
  for (const { name } of processMetrics().getMetricsAsArray()) {
    const metric = processMetrics().getSingleMetric(name)
    const isKnown = registry.getSingleMetric(name) !== undefined
    if (metric !== undefined && !isKnown) registry.registerMetric(metric)
  }
  // The type lists prom-client's own classes, but a registry needs only what a family has.
  for (const family of families) registry.registerMetric(family as unknown as Metric)
}

/**
 * etcd's metrics. Hot paths count in plain numbers, which an `onScrape` callback copies here, so
 * that metrics add no cost to a put.
 */
export class Metrics {
  readonly #families = new Map<MetricName, SeriesFamily>()
  /** The registry whose metrics a scrape shows. */
  readonly #registry: Registry
  /** The families that are not in `#registry`. */
  readonly #unregistered: readonly SeriesFamily[]
  readonly #onScrape: (() => void)[] = []
  readonly #requestCounters = new Map<'v2' | 'v3', () => number>()
  #scrapesInFlight = 0
  /** Concurrent scrapes share one rendering, which takes about a megabyte while it runs. */
  readonly #renders = new SingleFlight<Promise<string>>((done) => {
    // The scrapes of one event-loop iteration share a render.
    const text = nextIteration().then(() => this.#render())
    const settle = (): void => done(text)
    text.then(settle, settle)
  })
  /** Each scrape filters and encodes the text, so each gets an event-loop iteration of its own. */
  #lastDelivery = Promise.resolve()

  /**
   * With a `registry`, a scrape shows that registry, with its default labels and its other metrics.
   * These must not include the metrics of another member.
   */
  constructor(registry?: Registry) {
    // Starts observing GC pauses.
    goRuntimeFamilies()
    for (const [name, family] of Object.entries(FAMILIES) as [MetricName, Family][])
      this.#families.set(name, new SeriesFamily(name, family))
    this.#registry = registry ?? processMetrics()
    this.#unregistered = registry === undefined ? [...this.#families.values()] : []
    if (registry !== undefined) addToRegistry(registry, this.#families.values())
    this.set('process_virtual_memory_max_bytes', VIRTUAL_MEMORY_UNLIMITED)
    for (const code of SCRAPE_CODES) this.add('promhttp_metric_handler_requests_total', 0, { code })
  }

  /** Registers a callback that updates metrics before each scrape. */
  onScrape(update: () => void): void {
    this.#onScrape.push(update)
  }

  /** Sets the source of an API's request count, which is not a series until a scrape. */
  countRequests(api: 'v2' | 'v3', read: () => number): void {
    this.#requestCounters.set(api, read)
  }

  /** The client requests of all APIs so far. Each message of a stream is a request. */
  get requestCount(): number {
    return [...this.#requestCounters.values()].reduce((sum, read) => sum + read(), 0)
  }

  /** Returns a function that removes the callbacks that are added from now. */
  checkpoint(): () => void {
    const callbackCount = this.#onScrape.length
    return () => {
      this.#onScrape.length = callbackCount
    }
  }

  /** A series that can be updated without another lookup, until its family is cleared. */
  series(name: MetricName, labels: Labels = {}): Series {
    return this.#family(name).at(labels)
  }

  add(name: MetricName, amount = 1, labels: Labels = {}): void {
    this.series(name, labels).value += amount
  }

  /** Sets a gauge, or sets a counter to a total that was counted elsewhere. */
  set(name: MetricName, value: number, labels: Labels = {}): void {
    this.series(name, labels).value = value
  }

  /** Removes all series of a family whose label values change over time. */
  clear(name: MetricName): void {
    this.#family(name).clear()
  }

  observe(name: MetricName, value: number, labels: Labels = {}): void {
    this.plainHistogram(name, labels).observe(value)
  }

  /** The histogram of a series, which a hot path can keep. */
  plainHistogram(name: MetricName, labels: Labels): PlainHistogram {
    const { histogram } = this.series(name, labels)
    invariant(histogram !== undefined, 'only a histogram has buckets')
    return histogram
  }

  /** The series of a histogram family. */
  plainSeries(name: MetricName): readonly { labels: Labels; histogram: PlainHistogram }[] {
    return this.#family(name).series.filter(hasHistogram)
  }

  #family(name: MetricName): SeriesFamily {
    const family = this.#families.get(name)
    invariant(family !== undefined, 'every metric name has a family')
    return family
  }

  /** The response body of a scrape. Also counts the scrape. */
  async text(): Promise<string> {
    this.#scrapesInFlight++
    let code = 500
    try {
      const body = await new Promise<string>((resolve) => this.#renders.request(resolve))
      this.#lastDelivery = this.#lastDelivery.then(nextIteration)
      await this.#lastDelivery
      code = 200
      return body
    } finally {
      this.#scrapesInFlight--
      this.add('promhttp_metric_handler_requests_total', 1, { code })
    }
  }

  async #render(): Promise<string> {
    this.set('promhttp_metric_handler_requests_in_flight', this.#scrapesInFlight)
    for (const update of this.#onScrape) update()
    const registered = await familiesOf(this.#registry)
    return metricsText([...goRuntimeFamilies(), ...registered, ...this.#unregistered])
  }
}

const hasHistogram = (series: Series): series is Series & { histogram: PlainHistogram } =>
  series.histogram !== undefined
