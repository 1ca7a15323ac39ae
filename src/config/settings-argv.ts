import type { EtcdSettings } from './etcd-settings.js'
import { limitationOf } from './flags/availability.js'
import type { FlagDefinition } from './flags/flag-definition.js'
import { deprecatedFlags, flagTable } from './flags/flag-table.js'
import { legacyFlags, proxyFlags } from './flags/legacy.js'

/** Flags that the embedding program controls: logging and process-level options. */
const PROCESS_FLAGS = /^(check-config|config-file|version|logger|log-.*|enable-log-rotation)$/
const LEGACY_FLAGS: ReadonlySet<string> = new Set(
  [...proxyFlags, ...legacyFlags].map(({ name }) => name),
)

/** Whether an embedding program can pass this flag as a setting. */
const isSetting = ({ name, feature }: FlagDefinition): boolean =>
  !PROCESS_FLAGS.test(name) && !LEGACY_FLAGS.has(name) && limitationOf(feature) === undefined

/** `data-dir` → `dataDir`. */
export const settingName = (flagName: string): string =>
  flagName.replace(/-(.)/g, (_dash, letter: string) => letter.toUpperCase())

/** The flags that are settings, by the name of the setting, in the order of help and docs. */
export const settingFlags: ReadonlyMap<string, FlagDefinition> = new Map(
  flagTable.filter(isSetting).map((flag) => [settingName(flag.name), flag]),
)

function textOf({ kind }: FlagDefinition, value: unknown): string {
  if (Array.isArray(value)) return value.join(',')
  if (kind === 'duration' && typeof value === 'number') return `${value}ms`
  if (kind === 'gates' && typeof value === 'object' && value !== null) {
    return Object.entries(value)
      .map(([gate, isOn]) => `${gate}=${isOn}`)
      .join(',')
  }
  return String(value)
}

/** For one of etcd's older flag names, the error names the setting that replaces it. */
function unknownSetting(name: string): TypeError {
  const older = deprecatedFlags.find((flag) => settingName(flag.name) === name)
  if (older === undefined || !isSetting(older)) return new TypeError(`no such setting: ${name}`)
  const successor =
    older.gate === undefined
      ? settingName(older.successor)
      : `featureGates: { ${older.gate}: true }`
  return new TypeError(`no such setting: ${name}; use ${successor}`)
}

/**
 * Converts settings to command-line arguments, so that the same code parses and validates both.
 * Undefined values and empty lists are skipped. Throws for an unknown setting.
 */
export function settingsArgv(settings: EtcdSettings): readonly string[] {
  return Object.entries(settings).flatMap(([name, value]) => {
    const flag = settingFlags.get(name)
    if (flag === undefined) throw unknownSetting(name)
    const isGiven = value !== undefined && !(Array.isArray(value) && value.length === 0)
    return isGiven ? [`--${flag.name}=${textOf(flag, value)}`] : []
  })
}
