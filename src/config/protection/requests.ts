/** Collects the protections that a source asks for, whether or not that source is used. */
import { stripQuotes } from '../../cli/strip-quotes.js'
import { environmentName } from '../flags/flag-definition.js'
import type { Environment } from '../sources/environment.js'
import type { Settings } from '../sources/settings.js'
import { readSkipped, type YamlEntry, type YamlFile, YamlScalar } from '../yaml/go-yaml.js'
import {
  asksFor,
  intendedFlag,
  mentionsProtection,
  type ProtectiveFlag,
  protectiveFlags,
} from './protective-settings.js'

/** One place where the operator asks for a protection. */
export interface ProtectionRequest {
  readonly flag: ProtectiveFlag
  readonly source: 'flag' | 'variable' | 'key'
  /** As written: `--name`, the variable, or the dotted path of the key. */
  readonly name: string
}

/** The requests of a command line. Call it before the variables are applied to `commandLine`. */
export const flagRequests = (commandLine: Settings): readonly ProtectionRequest[] =>
  protectiveFlags
    .filter((flag) => asksFor(flag, String(commandLine.valueOf(flag))))
    .map((flag) => ({ flag, source: 'flag', name: `--${flag.name}` }))

const VARIABLE_PREFIX = environmentName('')

/** The requests of all `ETCD_` variables, including those with another spelling than the flag's. */
export const variableRequests = (environment: Environment): readonly ProtectionRequest[] =>
  Object.entries(environment).flatMap(([name, text = '']) => {
    if (!name.startsWith(VARIABLE_PREFIX)) return []
    const flag = intendedFlag(name.slice(VARIABLE_PREFIX.length))
    return flag && asksFor(flag, stripQuotes(text)) ? [{ flag, source: 'variable', name }] : []
  })

function entryRequests([path, node]: YamlEntry): readonly ProtectionRequest[] {
  if (node instanceof YamlScalar) {
    const flag = intendedFlag(path)
    const isAsked = flag !== undefined && node.value !== null && asksFor(flag, node.text)
    return isAsked ? [{ flag, source: 'key', name: path }] : []
  }
  // The items of a list have the path of the list.
  const pathOf = (key: string | number): string =>
    typeof key === 'number' ? path : `${path}${path && '.'}${key}`
  return [...node.entries()].flatMap(([key, inner]) => entryRequests([pathOf(key), inner]))
}

/** The requests in every part of a file, including repeated keys and later documents. */
export function fileRequests({
  root,
  overridden,
  skipped,
}: YamlFile): readonly ProtectionRequest[] {
  const unread = mentionsProtection(skipped) ? readSkipped(skipped) : []
  return [['', root] as const, ...overridden, ...unread].flatMap(entryRequests)
}
