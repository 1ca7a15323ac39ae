import { INT64, type IntegerRange, UINT32, UINT64 } from '../../cli/go-value.js'
import { type FlagDefinition, type FlagKind, yamlPath } from '../flags/flag-definition.js'
import { knownFlags } from '../flags/flag-table.js'
import { parseServerUrls, uniqueUrls } from '../urls/server-url.js'
import {
  parseGoYaml,
  type YamlFile,
  type YamlMap,
  type YamlNode,
  YamlScalar,
} from '../yaml/go-yaml.js'
import { type FlagValue, parseFlagText, type Settings } from './settings.js'

/** The result of reading the file. `exit` is for errors that etcd prints without its logger. */
type ConfigFileOutcome =
  /** `unknownKeys` has the dotted paths of keys that match no setting. */
  Readonly<{ kind: 'applied'; unknownKeys: readonly string[]; file: YamlFile }> | Refusal
type Refusal =
  | Readonly<{ kind: 'refused'; error: string; invalid?: InvalidValue | undefined }>
  | Readonly<{ kind: 'exit'; stderr: string; exitCode: number }>

/** A value of the file that its setting does not accept. */
export interface InvalidValue {
  readonly flag: FlagDefinition
  readonly text: string
}

/** The file's keys by lower-case path: either a flag or a nested map. */
const flagsByPath = new Map<string, FlagDefinition>()
const mapPaths = new Set<string>()
for (const flag of knownFlags) {
  const path = yamlPath(flag)
  if (path === undefined) continue
  flagsByPath.set(path.join('.'), flag)
  for (let length = 1; length < path.length; length += 1)
    mapPaths.add(path.slice(0, length).join('.'))
}
const isTopLevelKey = (key: string): boolean =>
  flagsByPath.has(key.toLowerCase()) || mapPaths.has(key.toLowerCase())

/** The Go struct that each map is decoded into. etcd's error messages name it. */
const STRUCTS: Readonly<Record<string, string>> = {
  'client-transport-security': 'embed.securityConfig',
  'peer-transport-security': 'embed.securityConfig',
  'socket-options': 'transport.SocketOpts',
  'discovery-config': 'v3discovery.DiscoveryConfig',
  'discovery-config.client': 'clientv3.ConfigSpec',
  'discovery-config.client.secure': 'clientv3.SecureConfig',
  'discovery-config.client.auth': 'clientv3.AuthConfig',
}

const RANGES: Readonly<Record<string, IntegerRange>> = {
  uint32: UINT32,
  uint64: UINT64,
  uint: UINT64,
  int: INT64,
  int64: INT64,
  'time.Duration': INT64,
}

function goType(flag: FlagDefinition): string {
  if (flag.goType !== undefined) return flag.goType
  switch (flag.kind) {
    case 'boolean':
      return 'bool'
    case 'integer':
      return 'int'
    case 'unsigned':
      return 'uint'
    case 'duration':
      return 'time.Duration'
    case 'list':
      return '[]string'
    default:
      return flag.yamlList === true ? '[]string' : 'string'
  }
}

function jsonKind(node: YamlNode): string {
  if (node instanceof Map) return 'object'
  if (!(node instanceof YamlScalar)) return 'array'
  const type = typeof node.value
  if (type === 'boolean') return 'bool'
  return type === 'bigint' ? 'number' : type
}

/** Keys that etcd decodes in a separate struct, `configJSON`, which its error messages name. */
const TEXT_KEYS: ReadonlySet<string | undefined> = new Set([
  'listen-peer-urls',
  'listen-client-urls',
  'listen-client-http-urls',
  'feature-gates',
  'initial-advertise-peer-urls',
  'advertise-client-urls',
  'cors',
  'host-whitelist',
  'client-transport-security',
  'peer-transport-security',
])

class Mismatch extends Error {
  readonly invalid: InvalidValue | undefined

  constructor(what: string, path: string, type: string, invalid?: InvalidValue) {
    const parent = STRUCTS[path.slice(0, Math.max(0, path.lastIndexOf('.')))] ?? 'embed.configYAML'
    const struct = parent.slice(parent.indexOf('.') + 1)
    const part = TEXT_KEYS.has(path.split('.')[0]) ? 'configJSON' : 'Config'
    super(
      `error unmarshaling JSON: while decoding JSON: json: cannot unmarshal ${what} ` +
        `into Go struct field ${struct}.${part}.${path} of type ${type}`,
    )
    this.invalid = invalid
  }
}

/** The number if it fits the type, else undefined. Durations are integer nanoseconds. */
function exactNumber({ value }: YamlScalar, type: string): number | undefined {
  const range = RANGES[type]
  const isWhole = typeof value === 'bigint' || Number.isInteger(value)
  if (range === undefined || !isWhole) return undefined
  const exact = BigInt(value as number | bigint)
  if (exact < range.min || exact > range.max) return undefined
  return type === 'time.Duration' ? Number(exact) / 1e6 : Number(exact)
}

const textOf = (node: YamlNode): string | undefined =>
  node instanceof YamlScalar ? node.text : undefined

/** The items of a list as strings; undefined if it contains a list or a map. */
function readTexts(nodes: readonly YamlNode[]): readonly string[] | undefined {
  const texts = nodes.map(textOf)
  return texts.every((text) => text !== undefined) ? texts : undefined
}

/** Flag kinds that accept a YAML list instead of a comma-separated string. */
const COMMA_LISTS: readonly FlagKind[] = ['urls', 'origins', 'set', 'list']

/**
 * Decodes a node as etcd does. Where etcd rejects an unambiguous value, the flag's own parser is
 * used: `5s` for a duration, a quoted `true`, a numeric name, a single item for a list. Other
 * strings are parsed later, by `applyText`.
 */
function readNode(flag: FlagDefinition, node: YamlNode, path: string): FlagValue {
  const type = goType(flag)
  if (node instanceof YamlScalar) {
    if (type === 'bool' && typeof node.value === 'boolean') return node.value
    const exact = exactNumber(node, type)
    if (exact !== undefined) return exact
    if (type === 'string' || flag.kind === 'choice') return node.text
    const parsed = typeof node.value === 'number' ? undefined : parseFlagText(flag, node.text)
    if (parsed?.kind === 'value' && typeof node.value !== 'boolean') return parsed.value
    const isNumber = RANGES[type] !== undefined && jsonKind(node) === 'number'
    const what = isNumber ? `number ${node.value}` : jsonKind(node)
    throw new Mismatch(what, path, type, { flag, text: node.text })
  }
  const texts = node instanceof Map ? undefined : readTexts(node as readonly YamlNode[])
  if (texts !== undefined && type === '[]string') return texts
  if (texts !== undefined && COMMA_LISTS.includes(flag.kind)) return texts.join(',')
  throw new Mismatch(jsonKind(node), path, type)
}

type Found = Map<FlagDefinition, FlagValue>

const isNull = (node: YamlNode): boolean => node instanceof YamlScalar && node.value === null

/** Walks one map of the file in sorted key order. */
function walk(map: YamlMap, prefix: string, found: Found, unknown: string[]): void {
  const entries = [...map].sort(([left], [right]) => (left < right ? -1 : 1))
  for (const [key, node] of entries) {
    const path = `${prefix}${key.toLowerCase()}`
    if (isNull(node)) continue
    const flag = flagsByPath.get(path)
    if (flag !== undefined) {
      found.set(flag, readNode(flag, node, path))
    } else if (mapPaths.has(path)) {
      if (!(node instanceof Map)) {
        throw new Mismatch(jsonKind(node), path, STRUCTS[path] ?? 'object')
      }
      walk(node, `${path}.`, found, unknown)
    } else {
      unknown.push(`${prefix}${key}`)
    }
  }
}

/** The URL lists in the order etcd reads them, with the name it gives each in its errors. */
const URL_LISTS: readonly (readonly [string, string])[] = [
  ['listen-peer-urls', 'listen-peer-urls'],
  ['listen-client-urls', 'listen-client-urls'],
  ['listen-client-http-urls', 'listen-client-http-urls'],
  ['initial-advertise-peer-urls', 'initial-advertise-peer-urls'],
  ['advertise-client-urls', 'advertise-peer-urls'],
  ['listen-metrics-urls', 'listen-metrics-urls'],
]

function applyUrls(found: Found, settings: Settings): string | undefined {
  for (const [name, shownName] of URL_LISTS) {
    for (const [flag, text] of found) {
      if (flag.name !== name || typeof text !== 'string' || text === '') continue
      const urls = parseServerUrls(text.split(','))
      if (urls.kind === 'refused') {
        return `unexpected error setting up ${shownName}: ${urls.reason}\n`
      }
      settings.set(flag, uniqueUrls(urls.value))
    }
  }
  return undefined
}

/**
 * Parses the strings that etcd validates after decoding. It prints some of these errors without its
 * logger.
 */
function applyText(flag: FlagDefinition, text: string, settings: Settings): Refusal | undefined {
  const isUnchecked = flag.kind === 'text' || flag.name === 'initial-cluster-state'
  if (isUnchecked) {
    settings.set(flag, flag.kind === 'choice' && text === '' ? flag.default : text)
    return undefined
  }
  // etcd accepts any text for this one, and uses its default instead.
  const isStage = flag.name === 'v2-deprecation' && flag.choices?.includes(text) !== true
  if (text === '' || isStage) return undefined
  const parsed = parseFlagText(flag, text)
  if (parsed.kind === 'value') {
    settings.set(flag, parsed.value)
    return undefined
  }
  if (flag.kind === 'gates') return { kind: 'refused', error: parsed.reason }
  if (flag.kind === 'origins') {
    return { kind: 'exit', stderr: `panic: ${parsed.reason}\n`, exitCode: 2 }
  }
  const shown = flag.name === 'proxy' ? 'proxyFlag' : `${flag.name} flag`
  const stderr = `unexpected error setting up ${shown}: ${parsed.reason}\n`
  return { kind: 'exit', stderr, exitCode: 1 }
}

/**
 * Loads a YAML file into fresh `settings`. Keys are case-insensitive flag names, some in nested
 * maps. Unknown keys are only reported. Durations are integer nanoseconds or strings. `null` keeps
 * the default.
 */
export function applyConfigFile(text: string, settings: Settings): ConfigFileOutcome {
  const read = parseGoYaml(text, isTopLevelKey)
  if (read.kind === 'refused') {
    return { kind: 'refused', error: `error converting YAML to JSON: ${read.problem}` }
  }
  const { root } = read
  const unknown: string[] = []
  if (isNull(root)) return { kind: 'applied', unknownKeys: [], file: read }
  const found: Found = new Map()
  try {
    if (!(root instanceof Map)) {
      const what = `cannot unmarshal ${jsonKind(root)} into Go value of type embed.configYAML`
      return {
        kind: 'refused',
        error: `error unmarshaling JSON: while decoding JSON: json: ${what}`,
      }
    }
    walk(root, '', found, unknown)
  } catch (thrown) {
    if (thrown instanceof Mismatch)
      return { kind: 'refused', error: thrown.message, invalid: thrown.invalid }
    throw thrown
  }
  const badUrl = applyUrls(found, settings)
  if (badUrl !== undefined) return { kind: 'exit', stderr: badUrl, exitCode: 1 }
  for (const [flag, read] of found) {
    if (flag.kind === 'urls') continue
    if (typeof read !== 'string') {
      settings.set(flag, read)
      continue
    }
    const refusal = applyText(flag, read, settings)
    if (refusal !== undefined) return refusal
  }
  return { kind: 'applied', unknownKeys: unknown, file: read }
}
