/** Finds unknown keys of the configuration file that were meant to protect the member. */
import { parseBoolean } from '../../cli/go-value.js'
import { yamlPath } from '../flags/flag-definition.js'
import { type FlagName, flagTable, type NamedFlag } from '../flags/flag-table.js'
import { type YamlNode, YamlScalar } from '../yaml/go-yaml.js'
import type { Settings } from './settings.js'

/** A key that matches no setting, with its dotted path. */
export type UnknownKey = readonly [path: string, value: YamlNode]

/** The settings that protect a member when they differ from their default. */
const PROTECTIVE: readonly FlagName[] = [
  'cert-file',
  'trusted-ca-file',
  'client-cert-auth',
  'client-cert-allowed-cn',
  'client-cert-allowed-hostname',
  'client-crl-file',
  'auto-tls',
  'peer-cert-file',
  'peer-trusted-ca-file',
  'peer-client-cert-auth',
  'peer-cert-allowed-cn',
  'peer-cert-allowed-hostname',
  'peer-crl-file',
  'peer-auto-tls',
  'cipher-suites',
  'tls-min-version',
  'host-whitelist',
  'audit-log',
  'enable-v2',
]
const protectiveFlags = flagTable.filter(({ name }) => PROTECTIVE.includes(name))

/** What people write for a flag: its name with or without its side, its key, or etcd 2's name. */
const spellingsOf = (flag: NamedFlag): readonly (string | undefined)[] =>
  [flag.name, flag.name.replace(/^(?:client|peer)-/, ''), yamlPath(flag)?.at(-1)].flatMap(
    (name) => [name, name?.replace('trusted-', '')],
  )

/** The protective flag that a key resembles. Its path decides between clients and peers. */
function intendedFlag(path: string): NamedFlag | undefined {
  const normal = path.toLowerCase().replaceAll('_', '-')
  // These keys describe connections to another cluster.
  if (normal.startsWith('discovery-config.')) return undefined
  const name = normal.slice(normal.lastIndexOf('.') + 1)
  const flags = protectiveFlags.filter((flag) => spellingsOf(flag).includes(name))
  return flags.find((flag) => flag.name.startsWith('peer-') === normal.includes('peer')) ?? flags[0]
}

function turnsOn(flag: NamedFlag, node: YamlNode): boolean {
  if (!(node instanceof YamlScalar)) return [...node.values()].some((one) => turnsOn(flag, one))
  const parsed = parseBoolean(node.text)
  const value = flag.kind === 'boolean' && parsed.kind === 'value' ? parsed.value : node.value
  const text = typeof value === 'boolean' ? String(value) : node.text
  return node.value !== null && !['', '*', flag.default].includes(text)
}

/** A peer CA file already makes peers present a certificate. */
const isOn = (flag: NamedFlag, settings: Settings): boolean =>
  settings.isChanged(flag) ||
  (flag.name === 'peer-client-cert-auth' && settings.get('peer-trusted-ca-file') !== '')

function problemsOf([path, node]: UnknownKey, settings: Settings): readonly string[] {
  if (node instanceof Map)
    return [...node].flatMap(([key, inner]) => problemsOf([`${path}.${key}`, inner], settings))
  const flag = intendedFlag(path)
  if (flag === undefined || !turnsOn(flag, node) || isOn(flag, settings)) return []
  const [key, section] = [...(yamlPath(flag) ?? [])].reverse()
  const step =
    key === undefined
      ? `--${flag.name} has no key, so use flags or variables instead of --config-file`
      : `write it as ${key} ${section === undefined ? 'at the top level' : `under ${section}`}`
  return [`the key ${path} has no effect, which would leave the member unprotected: ${step}`]
}

/** Why the member must not start with these unknown keys; undefined if they are harmless. */
export const misplacedProtection = (
  keys: readonly UnknownKey[],
  settings: Settings,
): string | undefined => keys.flatMap((key) => problemsOf(key, settings)).join('; ') || undefined
