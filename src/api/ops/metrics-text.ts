/** Prometheus text format 0.0.4, byte for byte as Go's client library writes it. */
import type { Registry } from 'prom-client'

type Labels = Readonly<Partial<Record<string, string | number>>>

export interface MetricSample {
  /** Set if it differs from the family's name: `…_bucket`, `…_sum`, `…_count`. */
  readonly metricName?: string
  readonly labels: Labels
  readonly value: number
}

/** A metric family as prom-client exports it to JSON. */
export interface MetricFamily {
  readonly name: string
  readonly help: string
  readonly type: string
  readonly values: readonly MetricSample[]
}

/** Labels that vary within one series. They are written after all other labels. */
const BOUNDS = ['le', 'quantile'] as const
const isUnbound = (label: string): boolean => label !== 'le' && label !== 'quantile'

/**
 * Formats a number like the shortest form of Go's `strconv`: with an exponent from 1e6 up and below
 * 1e-4.
 */
export function goFloat(value: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf'
  const size = Math.abs(value)
  if (size === 0 || (size >= 1e-4 && size < 1e6)) return String(value)
  const [digits = '', exponent = ''] = value.toExponential().split('e')
  return `${digits}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`
}

const escapeHelp = (text: string): string =>
  /[\\\n]/.test(text) ? text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n') : text
const escapeLabel = (text: string): string =>
  /[\\\n"]/.test(text) ? escapeHelp(text).replace(/"/g, '\\"') : text

/** The order of names and of label values. */
export const byText = (left: string, right: string): number =>
  left < right ? -1 : left > right ? 1 : 0

const unboundNames = (labels: Labels): string[] =>
  Object.keys(labels).filter(isUnbound).sort(byText)

/** The line of a sample of the family `name`, up to its value. */
export function samplePrefix(name: string, { metricName = name, labels }: MetricSample): string {
  const pairs = unboundNames(labels).map((label) => `${label}="${escapeLabel(`${labels[label]}`)}"`)
  for (const label of BOUNDS) {
    const bound = labels[label]
    if (bound !== undefined)
      pairs.push(`${label}="${typeof bound === 'number' ? goFloat(bound) : bound}"`)
  }
  return pairs.length === 0 ? `${metricName} ` : `${metricName}{${pairs.join()}} `
}

/** The `HELP` and `TYPE` lines. */
export const familyHeader = ({ name, help, type }: Omit<MetricFamily, 'values'>): string =>
  `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`

/** The lines of one family, with the series sorted by label values; empty without a sample. */
function familyText(family: MetricFamily): string {
  const { name, values } = family
  let text = values.length === 0 ? '' : familyHeader(family)
  for (const sample of values.length === 1 ? values : inLabelOrder(values))
    text += `${samplePrefix(name, sample)}${goFloat(sample.value)}\n`
  return text
}

function inLabelOrder(samples: readonly MetricSample[]): readonly MetricSample[] {
  const keyOf = ({ labels }: MetricSample): string =>
    unboundNames(labels).reduce((key, label) => `${key}${labels[label]}\0`, '')
  return samples
    .map((sample) => ({ sample, key: keyOf(sample) }))
    .sort((left, right) => byText(left.key, right.key))
    .map(({ sample }) => sample)
}

/** A family that formats itself. */
interface FormattedFamily {
  readonly name: string
  text(): string
}

/** All families that have a sample, sorted by name. */
export function metricsText(families: readonly (MetricFamily | FormattedFamily)[]): string {
  let text = ''
  for (const family of [...families].sort((left, right) => byText(left.name, right.name)))
    text += 'text' in family ? family.text() : familyText(family)
  return text
}

/** The current metric families of a registry. */
export async function familiesOf(registry: Registry): Promise<readonly MetricFamily[]> {
  const families = await registry.getMetricsAsJSON()
  return families.map((family) => ({ ...family, type: String(family.type) }))
}

/** A registry in the Prometheus text format. */
export async function registryText(registry: Registry): Promise<string> {
  return metricsText(await familiesOf(registry))
}
