import { environmentName, type FlagDefinition, yamlPath } from '../flags/flag-definition.js'
import { flagTable } from '../flags/flag-table.js'
import type { Environment } from './environment.js'
import { type Notice, notice } from './notice.js'
import type { Settings } from './settings.js'

/** These flags take effect before the configuration file is read. */
const EARLY_FLAGS: ReadonlySet<string> = new Set(['config-file', 'runtime-tuning'])

/**
 * A warning that lists the flags and variables that the configuration file makes ineffective, each
 * with its key in that file. Error messages and `doctor` recommend flags, so an operator may well
 * add one. systemd units and images set defaults in variables, so a variable is not listed if the
 * file sets the same setting.
 */
export function ignoredSourceNotices(
  file: Settings,
  commandLine: Settings,
  environment: Environment,
): readonly Notice[] {
  const ignoredSource = (flag: FlagDefinition): string | undefined => {
    if (commandLine.isGiven(flag.name))
      return file.agrees(flag, commandLine) ? undefined : `--${flag.name}`
    const variable = environmentName(flag.name)
    const text = environment[variable] ?? ''
    return text === '' || file.isGiven(flag.name) || file.has(flag, text) ? undefined : variable
  }
  const ignored = flagTable.flatMap((flag) => {
    const source = EARLY_FLAGS.has(flag.name) ? undefined : ignoredSource(flag)
    const key = yamlPath(flag)?.join('.')
    return source === undefined ? [] : `${source} (${key ? `key ${key}` : 'has no key'})`
  })
  if (ignored.length === 0) return []
  const message = 'flags and variables are ignored with --config-file; set their keys in that file'
  return [notice('warn', message, { ignored })]
}
