import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { environmentName, type FlagDefinition, yamlPath } from '../flags/flag-definition.js'
import { findFlag, flagTable } from '../flags/flag-table.js'
import { type Environment, valueOfVariable } from './environment.js'
import { type Notice, notice } from './notice.js'
import type { Settings } from './settings.js'

/** These flags take effect before the configuration file is read. */
const EARLY_FLAGS: ReadonlySet<string> = new Set(['check-config', 'config-file', 'runtime-tuning'])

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

const hasMember = (directory: string): boolean => existsSync(join(directory, 'member'))

/**
 * Why the member must not start if the file has no `data-dir`: it would start empty in the default
 * directory, although an ignored flag or variable names its data.
 */
export function ignoredDataProblem(
  file: Settings,
  commandLine: Settings,
  environment: Environment,
): string | undefined {
  const flag = findFlag('data-dir')
  const isUnused = file.get('data-dir') === '' && !hasMember(`${file.get('name')}.etcd`)
  if (flag === undefined || !isUnused || file.get('proxy') !== 'off') return undefined
  const given = commandLine.get('data-dir')
  const directory = given || valueOfVariable(flag, environment)
  if (directory === '' || !hasMember(directory)) return undefined
  return (
    `${given === '' ? environmentName(flag.name) : '--data-dir'} has no effect with ` +
    `--config-file, so the member would start without its data in ${directory}: set data-dir in ` +
    'that file'
  )
}
