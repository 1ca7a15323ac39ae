/** Selects the context of a command and applies its settings. */
import { CommandFailure } from '../../../cli/command-failure.js'
import type { FlagValues } from '../../../cli/flag.js'
import { namedEndpoints } from './client-settings.js'
import { type ContextSettings, contextNamed, isContextFlag, readContexts } from './context-file.js'
import type { Environment } from './environment.js'
import { GLOBAL_FLAGS } from './global-flags.js'

/** Commands, by their last word, that overwrite and delete nothing. */
export const HARMLESS_COMMANDS: ReadonlySet<string> = new Set([
  'get',
  'export',
  'ls',
  'list',
  'status',
  'health',
  'cluster-health',
  'hashkv',
  'history',
  'timetolive',
  'validate',
  'watch',
  'exec-watch',
  'keep-alive',
  'lock',
  'elect',
  'save',
  'backup',
  'make-mirror',
  'capture',
  'doctor',
  'top',
  '__complete',
  '__completeNoDesc',
])

/** A setting of a context is also overridden by these flags, which conflict with it. */
export const OVERRIDDEN_BY: Readonly<Record<string, readonly string[]>> = {
  cert: ['key'],
  key: ['cert'],
  user: ['auth-jwt-token'],
}

export interface Context {
  readonly name: string
  readonly settings: ContextSettings
}

/** An endpoint without its scheme, for comparisons. */
export const addressOf = (endpoint: string): string =>
  endpoint.trim().replace(/^https?:\/\/|\/$/gi, '')

/** Whether all of `targets` are endpoints of the context. */
export function areOwnEndpoints(settings: ContextSettings, targets: readonly string[]): boolean {
  const addresses = (settings.endpoints ?? '').split(',').map(addressOf)
  return targets.every((target) => addresses.includes(addressOf(target)))
}

/**
 * The context named `name`, or else the current one. The current context does not apply if
 * `targets`, the endpoints or discovery domain that the user gave, are not its own: its credentials
 * must not be sent to another cluster.
 */
export function selectContext(
  environment: Environment,
  name: string,
  targets: readonly string[],
): Context | undefined {
  const contexts = readContexts(environment)
  if (name !== '') return { name, settings: contextNamed(contexts, name) }
  if (contexts.current === undefined) return undefined
  const settings = contextNamed(contexts, contexts.current)
  return areOwnEndpoints(settings, targets) ? { name: contexts.current, settings } : undefined
}

/** Sets the global flags that were not given from the selected context, and `--context` itself. */
export function applyContext(flags: FlagValues, environment: Environment): void {
  const endpoints = flags.isGiven('endpoints') ? namedEndpoints(flags) : []
  const targets = [...endpoints, flags.text('discovery-srv')].filter((target) => target !== '')
  const context = selectContext(environment, flags.text('context'), targets)
  if (context === undefined) return
  flags.give('context', context.name)
  const unset = GLOBAL_FLAGS.filter(
    ({ name }) => ![name, ...(OVERRIDDEN_BY[name] ?? [])].some((other) => flags.isGiven(other)),
  )
  for (const flag of unset) {
    const text = isContextFlag(flag.name) ? context.settings[flag.name] : undefined
    const reason = text ? flags.setText(flag, text) : undefined
    if (reason !== undefined) {
      throw new CommandFailure(`context "${context.name}" has an invalid ${flag.name}: ${reason}`)
    }
  }
}

/** The line that a destructive command prints before it acts on a context; empty for others. */
export const contextNotice = (command: string, name: string, endpoints: string): string =>
  name === '' || HARMLESS_COMMANDS.has(command) ? '' : `Using context "${name}" (${endpoints})\n`
