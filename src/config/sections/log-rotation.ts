import { isError } from '../../base/any-realm.js'

/** The parsed `--log-rotation-config-json`. */
export interface LogRotation {
  /** File size that triggers rotation; 0 means 100. */
  readonly megabytesMax: number
  /** Age at which rotated files are deleted; 0 means never. */
  readonly daysMax: number
  /** Number of rotated files to retain; 0 means all. */
  readonly filesMax: number
  /** Use local time instead of UTC in file names. */
  readonly isLocalTime: boolean
  /** Compress rotated files. */
  readonly isCompressed: boolean
}

const TYPES = {
  maxsize: 'int',
  maxage: 'int',
  maxbackups: 'int',
  localtime: 'bool',
  compress: 'bool',
} as const

type Rule = keyof typeof TYPES
type Rules = Partial<Record<Rule, unknown>>

/** Go's name for the type of a JSON value. */
function goKind(value: unknown): string {
  if (Array.isArray(value)) return 'array'
  if (typeof value === 'number') return Number.isInteger(value) ? 'number' : `number ${value}`
  return typeof value === 'boolean' ? 'bool' : typeof value
}

const fits = (value: unknown, type: 'int' | 'bool'): boolean =>
  type === 'int' ? Number.isInteger(value) : typeof value === 'boolean'

/** Parses the settings. Returns etcd's error message if they are invalid. */
export function parseLogRotation(text: string): LogRotation | string {
  let given: unknown
  try {
    given = JSON.parse(text)
  } catch (thrown) {
    const reason = isError(thrown) ? thrown.message : String(thrown)
    return `improperly formatted log rotation config: ${reason}`
  }
  if (given !== null && (typeof given !== 'object' || Array.isArray(given))) {
    const into = 'Go value of type embed.logRotationConfig'
    return `invalid log rotation config: json: cannot unmarshal ${goKind(given)} into ${into}`
  }
  const rules: Rules = {}
  // As Go does: the case of a name does not matter, and unknown names are ignored.
  for (const [name, value] of Object.entries(given ?? {})) {
    const rule = name.toLowerCase()
    if (!Object.hasOwn(TYPES, rule) || value === null) continue
    const type = TYPES[rule as Rule]
    if (!fits(value, type)) {
      const into = `Go struct field logRotationConfig.Logger.${rule} of type ${type}`
      return `invalid log rotation config: json: cannot unmarshal ${goKind(value)} into ${into}`
    }
    rules[rule as Rule] = value
  }
  return {
    megabytesMax: Number(rules.maxsize ?? 0),
    daysMax: Number(rules.maxage ?? 0),
    filesMax: Number(rules.maxbackups ?? 0),
    isLocalTime: rules.localtime === true,
    isCompressed: rules.compress === true,
  }
}
