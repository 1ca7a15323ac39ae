import { isIP } from 'node:net'
import { exhaustive, invariant } from '../../base/invariant.js'
import { joinHostPort } from '../../base/net/host-port.js'
import {
  goQuote,
  INT64,
  type Parsed,
  parseBoolean,
  parseDurationMs,
  parseUint32,
  refused,
  UINT64,
  value,
} from '../../cli/go-value.js'
import { parseFeatureGates } from '../flags/feature-gates.js'
import type { FlagDefinition, FlagValues } from '../flags/flag-definition.js'
import { type FlagName, knownFlags, type ValueOf } from '../flags/flag-table.js'
import { parseCount } from '../flags/number-spellings.js'
import {
  parseServerUrls,
  type ServerUrl,
  splitHostPort,
  uniqueUrls,
  urlTexts,
} from '../urls/server-url.js'

/** Any value a flag can have. */
export type FlagValue = FlagValues[keyof FlagValues]

const sortedSet = (items: readonly string[]): readonly string[] => [...new Set(items)].sort()

function parseChoice(flag: FlagDefinition, text: string): Parsed<string> {
  if (flag.choices?.includes(text) === true) return value(text)
  // For --v2-deprecation, etcd's error message includes the value.
  return refused(`invalid value${flag.name === 'v2-deprecation' ? ` ${goQuote(text)}` : ''}`)
}

function parseUrls(text: string): Parsed<readonly ServerUrl[]> {
  const urls = parseServerUrls(text.split(','))
  return urls.kind === 'refused' ? urls : value(uniqueUrls(urls.value))
}

/** `*`, or URLs as strings, sorted and deduplicated. */
function parseOrigins(text: string): Parsed<readonly string[]> {
  if (text === '*') return value(['*'])
  const urls = parseUrls(text)
  return urls.kind === 'refused' ? urls : value(urlTexts(urls.value))
}

/** `IP:port` as etcd 2.3 reads it: an IPv6 address in brackets, a decimal port of any size. */
function parseAddress(text: string): Parsed<string> {
  const split = splitHostPort(text.trim())
  if (split.kind === 'refused') return split
  const { host, port } = split.value
  if (isIP(host) === 0 || host.includes('%')) return refused('bad IP in address specification')
  if (!/^[+-]?\d+$/.test(port)) return refused('bad port in address specification')
  return value(joinHostPort(host, Number(port)))
}

/** Reads the text of a flag as Go's flag package and etcd's own flag types do. */
export function parseFlagText(flag: FlagDefinition, text: string): Parsed<FlagValue> {
  switch (flag.kind) {
    case 'text':
      return value(text)
    case 'boolean':
      return parseBoolean(text)
    case 'duration': {
      const duration = parseDurationMs(text)
      return duration.kind === 'refused' ? refused('parse error') : duration
    }
    case 'integer':
      return parseCount(text, INT64, flag.unit)
    case 'unsigned':
      return parseCount(text, UINT64, flag.unit)
    case 'uint32':
      return parseUint32(text)
    case 'urls':
      return parseUrls(text)
    case 'origins':
      return parseOrigins(text)
    case 'list':
      return value(text.split(','))
    case 'set':
      return value(sortedSet(text.split(',')))
    case 'choice':
      return parseChoice(flag, text)
    case 'gates':
      return parseFeatureGates(text)
    case 'address':
      return parseAddress(text)
    case 'ignored':
      return value(true)
    case 'removed':
      return refused(`flag "-${flag.name}" is no longer supported.`)
    default:
      return exhaustive(flag.kind)
  }
}

function defaultValue(flag: FlagDefinition): FlagValue {
  if (flag.kind === 'removed') return false
  if (flag.kind === 'ignored') return false
  if (flag.kind === 'address') return undefined
  const isMany = ['urls', 'origins', 'list', 'set'].includes(flag.kind)
  if (isMany && flag.default === '') return []
  const parsed = parseFlagText(flag, flag.default)
  invariant(parsed.kind === 'value', 'a default value is valid', () => flag.name)
  return parsed.value
}

/** Whether two values of one flag are the same. */
function isSameValue(left: FlagValue, right: FlagValue): boolean {
  return JSON.stringify(left) === JSON.stringify(right)
}

/**
 * The value of every flag while the configuration is read: its default until the command line, the
 * environment or the file sets it.
 */
export class Settings {
  readonly #values = new Map<string, FlagValue>()
  readonly #given = new Set<string>()
  /** Where the values come from: a file excludes the command line and the environment. */
  readonly source: 'command-line' | 'file'

  constructor(source: 'command-line' | 'file') {
    this.source = source
    for (const flag of knownFlags) this.#values.set(flag.name, defaultValue(flag))
  }

  /** The current value. */
  get<Name extends FlagName>(name: Name): ValueOf<Name> {
    const found = this.#values.get(name)
    // The table says which type belongs to which name, and `set` stores nothing else.
    return found as ValueOf<Name>
  }

  /** Like `get`, for a flag that is only known at run time. Accepts deprecated names. */
  valueOf(flag: FlagDefinition): FlagValue {
    return this.#values.get(flag.name)
  }

  /** Whether the command line, the environment or the file gave the flag a value. */
  isGiven(name: string): boolean {
    return this.#given.has(name)
  }

  /** Whether the current value differs from the default. */
  isChanged(flag: FlagDefinition): boolean {
    return !isSameValue(this.#values.get(flag.name), defaultValue(flag))
  }

  /** Whether `text` parses to the flag's current value. */
  has(flag: FlagDefinition, text: string): boolean {
    const parsed = parseFlagText(flag, text)
    return parsed.kind === 'value' && isSameValue(parsed.value, this.#values.get(flag.name))
  }

  /** Whether `other` has the same value for the flag. */
  agrees(flag: FlagDefinition, other: Settings): boolean {
    return isSameValue(this.valueOf(flag), other.valueOf(flag))
  }

  /** Stores a value that was read for exactly this flag. */
  set(flag: FlagDefinition, read: FlagValue): void {
    this.#values.set(flag.name, read)
    this.#given.add(flag.name)
  }

  /**
   * Parses and stores a value, or returns why it is invalid. As in etcd, a URL list is left
   * unchanged by an empty string or by a single URL that it already contains.
   */
  setText(flag: FlagDefinition, text: string): string | undefined {
    const isKept = flag.kind === 'urls' && (text === '' || this.#hasUrl(flag, text))
    if (isKept) {
      this.#given.add(flag.name)
      return undefined
    }
    const parsed = parseFlagText(flag, text)
    if (parsed.kind === 'refused') return parsed.reason
    // Repeated --feature-gates flags accumulate.
    const isPart = flag.kind === 'gates'
    this.set(
      flag,
      isPart ? { ...this.get('feature-gates'), ...Object(parsed.value) } : parsed.value,
    )
    return undefined
  }

  /** Stores a value derived from other flags. The flag does not count as given. */
  derive(flag: FlagDefinition, text: string): string | undefined {
    const parsed = parseFlagText(flag, text)
    if (parsed.kind === 'refused') return parsed.reason
    this.#values.set(flag.name, parsed.value)
    return undefined
  }

  #hasUrl(flag: FlagDefinition, text: string): boolean {
    const current = this.#values.get(flag.name)
    if (!Array.isArray(current)) return false
    return current.some((url: unknown) => {
      return typeof url === 'object' && url !== null && 'text' in url && url.text === text
    })
  }
}
