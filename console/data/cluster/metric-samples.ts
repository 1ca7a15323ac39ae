/** Parses `/metrics` and computes sums over labels, rates and quantiles. */

export interface Sample {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

const LINE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/g

/** Parses the Prometheus text format 0.0.4. Malformed lines are skipped. */
export function readSamples(text: string, wanted: (name: string) => boolean): Sample[] {
  const samples: Sample[] = []
  for (const line of text.split('\n')) {
    if (line.startsWith('#')) continue
    const [, name, labelText = '', value] = LINE.exec(line) ?? []
    if (name === undefined || !wanted(name)) continue
    const labels: Record<string, string> = {}
    for (const [, label = '', given = ''] of labelText.matchAll(LABEL)) labels[label] = given
    samples.push({ name, labels, value: value === '+Inf' ? Infinity : Number(value) })
  }
  return samples
}

export class Scrape {
  readonly takenMs: number
  readonly #samples: readonly Sample[]

  constructor(takenMs: number, samples: readonly Sample[]) {
    this.takenMs = takenMs
    this.#samples = samples
  }

  all(name: string): readonly Sample[] {
    return this.#samples.filter((sample) => sample.name === name)
  }

  /** The sum over all labels; undefined = the member does not have the metric. */
  sum(name: string): number | undefined {
    const samples = this.all(name)
    if (samples.length === 0) return undefined
    return samples.reduce((sum, { value }) => sum + value, 0)
  }
}

/** A counter's rate per second; undefined = unknown, or the member restarted. */
export function rateBetween(before: Scrape, now: Scrape, name: string): number | undefined {
  const seconds = (now.takenMs - before.takenMs) / 1000
  const grown = (now.sum(name) ?? Number.NaN) - (before.sum(name) ?? Number.NaN)
  return seconds > 0 && grown >= 0 ? grown / seconds : undefined
}

/**
 * A histogram quantile over the observations between two scrapes, or over all of `now` if there is
 * no earlier scrape. Interpolates linearly within a bucket, as Prometheus does. Undefined = no
 * observations.
 */
export function quantileBetween(
  before: Scrape | undefined,
  now: Scrape,
  { name, quantile }: Readonly<{ name: string; quantile: number }>,
): number | undefined {
  const bucket = `${name}_bucket`
  const earlier = new Map(before?.all(bucket).map(({ labels, value }) => [labels.le, value]))
  const counts = now.all(bucket).map(({ labels, value }) => ({
    end: labels.le === '+Inf' ? Infinity : Number(labels.le),
    count: value - (earlier.get(labels.le ?? '') ?? 0),
  }))
  counts.sort((a, b) => a.end - b.end)
  const total = counts.at(-1)?.count ?? 0
  if (total <= 0) return undefined
  const rank = quantile * total
  let start = 0
  let below = 0
  for (const { end, count } of counts) {
    if (count >= rank) {
      if (end === Infinity) return start
      return start + ((end - start) * (rank - below)) / Math.max(count - below, 1e-9)
    }
    start = end
    below = count
  }
  return start
}
