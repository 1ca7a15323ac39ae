/** Flags from `ETCDCTL_*` variables. */

import { redactUrlPasswords } from '../../../base/format/redact-url-passwords.js'
import { type Flag, type FlagValue, type FlagValues, parseFlagValue } from '../../../cli/flag.js'
import { stripQuotes } from '../../../cli/strip-quotes.js'

export type Environment = Readonly<Record<string, string | undefined>>

const PREFIX = 'ETCDCTL_'
const SHADOWED =
  'conflicting environment variable is shadowed by corresponding command-line flag ' +
  '(either unset environment variable or disable flag))'
/** Flags with credentials, whose values may begin and end with a quote. */
const SECRETS: ReadonlySet<string> = new Set(['user', 'password', 'auth-jwt-token'])
/** Variables that a single command reads. */
const KNOWN: ReadonlySet<string> = new Set(['ETCDCTL_WATCH_KEY', 'ETCDCTL_WATCH_RANGE_END'])

export const variableOf = (flag: string): string => PREFIX + flag.toUpperCase().replaceAll('-', '_')

/** A flag's value for `--debug`, without a password or a token. */
export function withoutSecret(flag: string, value: string): string {
  if (flag === 'user') return value.replace(/:.*/s, ':***')
  return SECRETS.has(flag) && value !== '' ? '***' : redactUrlPasswords(value)
}

const unreadable = (reason: string): string => `environment variable is ignored: ${reason}`
const isEqual = (left: FlagValue, right: FlagValue): boolean =>
  JSON.stringify(left) === JSON.stringify(right)

/** A problem with an environment variable, as etcd logs it. */
interface VariableProblem {
  readonly level: 'warn' | 'fatal'
  readonly message: string
  readonly variable: string
}

/**
 * Sets each flag from its environment variable, and returns the problems to log. A variable that
 * conflicts with its flag is fatal; an unknown or invalid one is a warning.
 */
export function applyVariables(
  flags: readonly Flag[],
  values: FlagValues,
  environment: Environment,
): readonly VariableProblem[] {
  const taken = new Set(KNOWN)
  const problems: VariableProblem[] = []
  for (const { name, type } of flags) {
    const variable = variableOf(name)
    const given = environment[variable] ?? ''
    const text = SECRETS.has(name) ? given : stripQuotes(given)
    if (text === '') continue
    taken.add(variable)
    const parsed = parseFlagValue(type, text)
    if (values.isGiven(name)) {
      const isSame = parsed.kind === 'value' && isEqual(parsed.value, values.valueOf(name))
      if (isSame) continue
      return [{ level: 'fatal', message: SHADOWED, variable }]
    }
    if (parsed.kind === 'value') values.give(name, parsed.value)
    else problems.push({ level: 'warn', message: unreadable(parsed.reason), variable })
  }
  for (const variable of Object.keys(environment)) {
    if (!variable.startsWith(PREFIX) || taken.has(variable)) continue
    // etcd's tool adds the value, which may be a password.
    problems.push({ level: 'warn', message: 'unrecognized environment variable', variable })
  }
  return problems
}
