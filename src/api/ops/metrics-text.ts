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

const escapeHelp = (text: string): string => text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n')
const escapeLabel = (text: string): string =>
  /[\\\n"]/.test(text) ? escapeHelp(text).replace(/"/g, '\\"') : text

const byText = (left: string, right: string): number => (left < right ? -1 : left > right ? 1 : 0)

/** The lines of one family, with the series sorted by label values. */
function familyText({ name, help, type, values }: MetricFamily): string {
  let names: readonly string[] = []
  const lines = values.map(({ metricName = name, labels, value }) => {
    // The samples of a family rarely differ in their label names.
    if (!hasNames(labels, names)) names = Object.keys(labels).filter(isUnbound).sort(byText)
    let [key, pairs] = ['', '']
    for (const label of names) {
      key += `${labels[label]}\0`
      pairs += `${pairs && ','}${label}="${escapeLabel(String(labels[label]))}"`
    }
    for (const label of BOUNDS) {
      const bound = labels[label]
      if (bound === undefined) continue
      pairs += `${pairs && ','}${label}="${typeof bound === 'number' ? goFloat(bound) : bound}"`
    }
    return { key, text: `${metricName}${pairs && `{${pairs}}`} ${goFloat(value)}\n` }
  })
  lines.sort((left, right) => byText(left.key, right.key))
  const body = lines.map(({ text }) => text).join('')
  return `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n${body}`
}

function hasNames(labels: Labels, names: readonly string[]): boolean {
  let count = 0
  for (const label in labels) if (isUnbound(label)) count += names.includes(label) ? 1 : Number.NaN
  return count === names.length
}

/** All families that have a sample, sorted by name. */
export function metricsText(families: readonly MetricFamily[]): string {
  return families
    .filter(({ values }) => values.length > 0)
    .sort((left, right) => byText(left.name, right.name))
    .map(familyText)
    .join('')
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
