/** Resolves YAML scalars by the rules of Go's yaml.v2, which match neither YAML 1.1 nor 1.2. */
import { INT64, type Parsed, readInteger, refused, UINT64, value } from '../../cli/go-value.js'

/** Integers are bigints, so that they are not rounded before the range check. */
export type ScalarValue = string | number | bigint | boolean | null

const NAMED = new Map<string, ScalarValue>([
  ...['y', 'Y', 'yes', 'Yes', 'YES', 'true', 'True', 'TRUE', 'on', 'On', 'ON'].map(
    (word) => [word, true] as const,
  ),
  ...['n', 'N', 'no', 'No', 'NO', 'false', 'False', 'FALSE', 'off', 'Off', 'OFF'].map(
    (word) => [word, false] as const,
  ),
  ...['', '~', 'null', 'Null', 'NULL'].map((word) => [word, null] as const),
  ...['.nan', '.NaN', '.NAN'].map((word) => [word, Number.NaN] as const),
  ...['.inf', '.Inf', '.INF', '+.inf', '+.Inf', '+.INF'].map(
    (word) => [word, Number.POSITIVE_INFINITY] as const,
  ),
  ...['-.inf', '-.Inf', '-.INF'].map((word) => [word, Number.NEGATIVE_INFINITY] as const),
])

const FLOAT = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/

/** Go treats a float that overflows as a string. */
function parseFloat64(text: string): number | undefined {
  const read = FLOAT.test(text) ? Number(text) : Number.NaN
  return Number.isFinite(read) ? read : undefined
}

function parseNumber(text: string): number | bigint | undefined {
  if (text.startsWith('.')) return parseFloat64(text)
  if (!/^[-+0-9]/.test(text)) return undefined
  const plain = text.replaceAll('_', '')
  for (const range of [INT64, UINT64]) {
    const whole = readInteger(plain, range)
    if (typeof whole === 'bigint') return whole
  }
  return parseFloat64(plain)
}

/** Resolves a plain scalar. Dates, `12:30` and `1e999` are strings; `on` and `y` are true. */
export function resolvePlain(text: string): ScalarValue {
  const named = NAMED.get(text)
  return named === undefined ? (parseNumber(text) ?? text) : named
}

const PREFIX = 'tag:yaml.org,2002:'

function tagOf(read: ScalarValue): string {
  if (read === null) return 'null'
  if (typeof read === 'boolean') return 'bool'
  if (typeof read === 'bigint') return 'int'
  return typeof read === 'number' ? 'float' : 'str'
}

/** Resolves a tagged scalar, such as `!!str 12`. */
export function resolveTagged(tag: string, text: string): Parsed<ScalarValue> {
  const wanted = tag.startsWith(PREFIX) ? tag.slice(PREFIX.length) : '!'
  if (wanted === 'binary') {
    const bytes = Buffer.from(text, 'base64')
    const isWhole =
      /^[A-Za-z0-9+/\s]*={0,2}\s*$/.test(text) && text.replace(/\s/g, '').length % 4 === 0
    return isWhole
      ? value(bytes.toString('utf8'))
      : refused('!!binary value contains invalid base64 data')
  }
  if (!['bool', 'int', 'float', 'null'].includes(wanted)) return value(text)
  const read = resolvePlain(text)
  const found = tagOf(read)
  if (found === wanted) return value(read)
  if (wanted === 'float' && typeof read === 'bigint') return value(Number(read))
  return refused(`cannot decode !!${found} \`${text}\` as a !!${wanted}`)
}
