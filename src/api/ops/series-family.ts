import type { Family } from './metric-families.js'
import {
  byText,
  familyHeader,
  goFloat,
  type MetricFamily,
  type MetricSample,
  samplePrefix,
} from './metrics-text.js'
import { PlainHistogram } from './plain-histogram.js'

export type Labels = Readonly<Record<string, string | number>>

/** One combination of label values. It keeps its text until its values change. */
export class Series {
  readonly labels: Labels
  /** Set in a histogram family. */
  readonly histogram: PlainHistogram | undefined
  /** The value of a counter or a gauge. */
  value = 0
  readonly #name: string
  /** Each line up to its value. */
  #prefixes: readonly string[] | undefined
  #text = ''
  /** The value, or the histogram's `version`, that `#text` shows. */
  #shown: number | undefined

  constructor(name: string, family: Family, labels: Labels) {
    this.#name = name
    this.labels = { ...labels }
    this.histogram = family.type === 'histogram' ? new PlainHistogram(family.buckets) : undefined
  }

  samples(): readonly MetricSample[] {
    const { labels, histogram, value } = this
    return histogram?.samples(this.#name, labels) ?? [{ labels, value }]
  }

  /** The lines of this series in the Prometheus text format. */
  text(): string {
    const current = this.histogram?.version ?? this.value
    if (current === this.#shown) return this.#text
    this.#prefixes ??= this.samples().map((sample) => samplePrefix(this.#name, sample))
    const values = this.histogram?.values() ?? [this.value]
    // `join` returns a flat string, which later scrapes copy in one step.
    const parts = this.#prefixes.flatMap((prefix, at) => [prefix, goFloat(values[at] ?? 0), '\n'])
    this.#text = parts.join('')
    this.#shown = current
    return this.#text
  }
}

/**
 * The series of one metric. A scrape neither sorts them nor formats their labels again. The public
 * fields, `get` and `reset` are the interface of a metric in a prom-client registry.
 */
export class SeriesFamily {
  /** An OpenMetrics registry removes the suffix `_total` from a counter's name. */
  name: string
  readonly help: string
  readonly type: Family['type']
  readonly #name: string
  readonly #family: Family
  readonly #header: string
  readonly #labelNames: readonly string[]
  /** By label values, which are joined so that the keys sort as the series must. */
  readonly #series = new Map<string, Series>()
  #sorted: readonly Series[] | undefined

  constructor(name: string, family: Family) {
    this.name = name
    this.help = family.help
    this.type = family.type
    this.#name = name
    this.#family = family
    this.#header = familyHeader({ ...family, name })
    this.#labelNames = [...(family.labels ?? [])].sort(byText)
    this.clear()
  }

  /** Creates the series at its first use. */
  at(labels: Labels): Series {
    let key = ''
    for (const name of this.#labelNames) key += `${labels[name]}\0`
    const known = this.#series.get(key)
    if (known !== undefined) return known
    const series = new Series(this.#name, this.#family, labels)
    this.#series.set(key, series)
    this.#sorted = undefined
    return series
  }

  /** Sorted by label values. */
  get series(): readonly Series[] {
    this.#sorted ??= [...this.#series]
      .sort(([left], [right]) => byText(left, right))
      .map(([, series]) => series)
    return this.#sorted
  }

  /** Removes all series. A family without labels always has one. */
  clear(): void {
    this.#series.clear()
    this.#sorted = undefined
    if (this.#labelNames.length === 0) this.at({})
  }

  /** Sets every series to zero. The series stay, because hot paths hold references to them. */
  reset(): void {
    for (const series of this.#series.values()) {
      series.value = 0
      series.histogram?.reset()
    }
  }

  get(): Promise<MetricFamily & { readonly aggregator: string }> {
    const { name, help, type } = this
    const values = this.series.flatMap((series) => series.samples())
    return Promise.resolve({ name, help, type, values, aggregator: 'sum' })
  }

  /** The family in the Prometheus text format; empty without a series. */
  text(): string {
    let text = this.#series.size === 0 ? '' : this.#header
    for (const series of this.series) text += series.text()
    return text
  }
}
