import { Counter, Gauge, Histogram, Registry } from 'prom-client'
import { invariant } from '../../base/invariant.js'
import { SingleFlight } from '../../base/scheduling/single-flight.js'
import { goRuntimeFamilies } from './go-runtime-metrics.js'
import { FAMILIES, type Family, type MetricName } from './metric-families.js'
import { familiesOf, metricsText } from './metrics-text.js'
import { PlainHistogram } from './plain-histogram.js'
import { collectProcessMetrics } from './process-metrics.js'

type Labels = Readonly<Record<string, string | number>>
/** Node.js cannot query the limit. This is the value that Go reports for "unlimited". */
const VIRTUAL_MEMORY_UNLIMITED = 2 ** 64

/** Status codes of Go's scrape handler. Their series exist from startup. */
const SCRAPE_CODES = [200, 500, 503] as const

const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

let processRegistry: Registry | undefined

/** Process metrics such as memory and CPU time are collected once and shared by all members. */
function addProcessMetrics(registry: Registry): void {
  if (processRegistry === undefined) {
    processRegistry = new Registry()
    collectProcessMetrics(processRegistry)
  }
  for (const { name } of processRegistry.getMetricsAsArray()) {
    const metric = processRegistry.getSingleMetric(name)
    const isKnown = registry.getSingleMetric(name) !== undefined
    if (metric !== undefined && !isKnown) registry.registerMetric(metric)
  }
}

/**
 * etcd's metrics on top of prom-client. Hot paths count in plain numbers, which an `onScrape`
 * callback copies here, so that metrics add no cost to a put.
 */
export class Metrics {
  readonly registry: Registry
  readonly #counters = new Map<MetricName, Counter>()
  readonly #gauges = new Map<MetricName, Gauge>()
  readonly #histograms = new Map<MetricName, Histogram>()
  readonly #plain = new Map<MetricName, { labels: Labels; histogram: PlainHistogram }[]>()
  readonly #onScrape: (() => void)[] = []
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

  /** `registry` may already hold other metrics, but not those of another member. */
  constructor(registry = new Registry()) {
    this.registry = registry
    addProcessMetrics(registry)
    // Starts observing GC pauses.
    goRuntimeFamilies()
    for (const [key, family] of Object.entries(FAMILIES) as [MetricName, Family][]) {
      const common = {
        name: key,
        help: family.help,
        labelNames: [...(family.labels ?? [])],
        registers: [this.registry],
      }
      switch (family.type) {
        case 'counter':
          this.#counters.set(key, new Counter(common))
          break
        case 'gauge':
          this.#gauges.set(key, new Gauge(common))
          break
        default:
          this.#histograms.set(key, new Histogram({ ...common, buckets: [...family.buckets] }))
      }
    }
    this.set('process_virtual_memory_max_bytes', VIRTUAL_MEMORY_UNLIMITED)
    for (const code of SCRAPE_CODES) this.add('promhttp_metric_handler_requests_total', 0, { code })
  }

  /** Registers a callback that updates metrics before each scrape. */
  onScrape(update: () => void): void {
    this.#onScrape.push(update)
  }

  /** Returns a function that removes the callbacks and plain histograms that are added from now. */
  checkpoint(): () => void {
    const callbackCount = this.#onScrape.length
    const plain = [...this.#plain].map(([name, series]) => [name, [...series]] as const)
    return () => {
      this.#onScrape.length = callbackCount
      this.#plain.clear()
      for (const [name, series] of plain) this.#plain.set(name, [...series])
    }
  }

  add(name: MetricName, amount = 1, labels: Labels = {}): void {
    const metric = this.#counters.get(name) ?? this.#gauges.get(name)
    metric?.inc(labels, amount)
  }

  /** Sets a gauge, or sets a counter to a total that was counted elsewhere. */
  set(name: MetricName, value: number, labels: Labels = {}): void {
    const total = this.#counters.get(name)
    if (total === undefined) this.#gauges.get(name)?.set(labels, value)
    else {
      total.remove(labels)
      total.inc(labels, value)
    }
  }

  /** Removes all series of a family whose label values change over time. */
  clear(name: MetricName): void {
    ;(this.#counters.get(name) ?? this.#gauges.get(name))?.reset()
  }

  observe(name: MetricName, value: number, labels: Labels = {}): void {
    this.#histograms.get(name)?.observe(labels, value)
  }

  /** Creates a histogram series that a hot path can update without prom-client's overhead. */
  plainHistogram(name: MetricName, labels: Labels): PlainHistogram {
    const family: Family = FAMILIES[name]
    invariant(family.type === 'histogram', 'only a histogram has buckets')
    const histogram = new PlainHistogram(family.buckets)
    const series = this.#plain.get(name) ?? []
    series.push({ labels, histogram })
    this.#plain.set(name, series)
    return histogram
  }

  /** The series created by `plainHistogram`. */
  plainSeries(name: MetricName): readonly { labels: Labels; histogram: PlainHistogram }[] {
    return this.#plain.get(name) ?? []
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
    const families = await familiesOf(this.registry)
    return metricsText([
      ...goRuntimeFamilies(),
      ...families.map((family) => {
        const series = this.#plain.get(family.name as MetricName) ?? []
        const own = series.flatMap(({ labels, histogram }) =>
          histogram.samples(family.name, labels),
        )
        // A family without labels has a single series, so the plain one replaces prom-client's.
        const others = series.some(({ labels }) => Object.keys(labels).length === 0)
          ? []
          : family.values
        return own.length === 0 ? family : { ...family, values: [...others, ...own] }
      }),
    ])
  }
}
