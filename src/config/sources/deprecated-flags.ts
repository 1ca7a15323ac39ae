import { type DeprecatedFlag, deprecatedFlags, findFlag } from '../flags/flag-table.js'
import { type Notice, notice } from './notice.js'
import type { Settings } from './settings.js'

/** The replacement for a deprecated name. */
export const newerName = ({ successor, gate }: DeprecatedFlag): string =>
  `--${successor}${gate === undefined ? '' : `=${gate}`}`

/** The error if a deprecated name and its replacement are both given. Messages match etcd 3.6. */
function conflict(older: DeprecatedFlag, settings: Settings): string | undefined {
  const { name, successor, gate } = older
  if (gate === undefined) {
    if (!settings.isGiven(successor)) return undefined
    return `cannot set --${name} and --${successor} at the same time, please use --${successor} only`
  }
  const named = settings.get('feature-gates')[gate]
  if (named === undefined) return undefined
  const byGate = `${newerName(older)}=${named}`
  return (
    `cannot specify both flags: --${name}=${settings.valueOf(older)} and ${byGate} at the same ` +
    `time, please just use ${byGate}`
  )
}

/**
 * Copies values from deprecated names to the current ones, so that other code only sees the latter.
 * Returns one warning that lists them, or an error message.
 */
export function applyDeprecatedFlags(settings: Settings): readonly Notice[] | string {
  const given = deprecatedFlags.filter(({ name }) => settings.isGiven(name))
  for (const older of given) {
    const problem = conflict(older, settings)
    if (problem !== undefined) return problem
    const newer = findFlag(older.successor)
    const value = settings.valueOf(older)
    if (newer === undefined) continue
    const gates = settings.get('feature-gates')
    settings.set(
      newer,
      older.gate === undefined ? value : { ...gates, [older.gate]: value === true },
    )
  }
  if (given.length === 0) return []
  const names = given.map((older) => {
    const value = older.gate === undefined ? '' : `=${settings.valueOf(older)}`
    return `--${older.name}: use ${newerName(older)}${value}`
  })
  return [
    notice('warn', 'deprecated flag names are in use; etcd 3.7 only accepts the new names', {
      names,
    }),
  ]
}
