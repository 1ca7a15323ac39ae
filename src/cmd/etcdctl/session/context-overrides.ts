/** Warns about environment variables that take precedence over the selected context. */
import type { Readable } from 'node:stream'
import { isatty, ReadStream } from 'node:tty'
import { visibleText } from '../../../base/format/visible-text.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import type { Console } from '../../../cli/console.js'
import type { Flag, FlagValues } from '../../../cli/flag.js'
import { IN } from '../../../cli/standard-output.js'
import { namedEndpoints } from './client-settings.js'
import {
  areOwnEndpoints,
  type Context,
  HARMLESS_COMMANDS,
  OVERRIDDEN_BY,
  selectContext,
} from './context.js'
import { type Environment, variableOf } from './environment.js'

/** A variable that replaces a setting of the context. */
export interface Override {
  readonly warning: string
  /** Whether the variable sends the command to other endpoints than the context's. */
  readonly isTarget: boolean
}

/** The override by a variable that names `targets`; none if they are the context's endpoints. */
export function targetOverride(
  { name, settings }: Context,
  variable: string,
  targets: readonly string[],
): readonly Override[] {
  if (areOwnEndpoints(settings, targets)) return []
  const warning =
    `${variable} overrides context "${name}": using ${targets.join(',')} instead of ` +
    `${settings.endpoints}. Unset the variable to use the context.`
  return [{ warning, isTarget: true }]
}

/** Omits the value, which may contain a password. */
export const settingOverride = ({ name }: Context, variable: string, flag: string): Override => ({
  warning: `${variable} overrides the ${flag} of context "${name}".`,
  isTarget: false,
})

/**
 * Finds the overrides among `untyped`, the global flags that are not on the command line. Call it
 * after the variables are applied, and before the context is.
 */
export function overridesOf(
  flags: FlagValues,
  untyped: readonly Flag[],
  environment: Environment,
): readonly Override[] {
  const set = untyped.filter(({ name }) => flags.isGiven(name))
  const isFromVariable = (flag: string): boolean => set.some(({ name }) => name === flag)
  if (set.length === 0) return []
  const domain = flags.text('discovery-srv')
  const targetFlag = domain === '' ? 'endpoints' : 'discovery-srv'
  const endpoints = flags.isGiven('endpoints') ? namedEndpoints(flags) : []
  const targets = domain === '' ? endpoints : [domain]
  // Endpoints on the command line are a deliberate choice of another cluster.
  const typedTargets = isFromVariable(targetFlag) ? [] : targets
  const context = selectContext(environment, flags.text('context'), typedTargets)
  if (context === undefined) return []
  const ofTarget = isFromVariable(targetFlag)
    ? targetOverride(context, variableOf(targetFlag), targets)
    : []
  if (ofTarget.length > 0) return ofTarget
  return Object.entries(context.settings).flatMap(([setting, text]) =>
    set
      .filter(({ name, type }) => {
        if (name !== setting) return OVERRIDDEN_BY[setting]?.includes(name) === true
        // ETCDCTL_USER may add a password to the context's user.
        const shown = name === 'user' ? flags.text(name).split(':')[0] : flags.shown(name, type)
        return name !== 'endpoints' && shown !== text
      })
      .map(({ name }) => settingOverride(context, variableOf(name), setting)),
  )
}

/** Reads a line from the terminal, and leaves standard input usable for a password prompt. */
function readReply(console: Console): Promise<string | undefined> {
  if (!isatty(IN)) return console.readLine()
  // `put` may have read its value up to Ctrl-D, which closes the stream but not the terminal.
  const input: Readable = process.stdin.readable ? process.stdin : new ReadStream(IN)
  return new Promise((resolve) => {
    const finish = (typed?: Uint8Array): void => {
      input.off('data', finish).off('end', finish).pause()
      resolve(typed?.toString())
    }
    input.on('data', finish).on('end', finish).resume()
  })
}

/**
 * Prints the warnings. On a terminal, asks before a write goes to other endpoints than the
 * context's, and throws a CommandFailure unless the user agrees.
 */
export async function reportOverrides(
  console: Console,
  command: string,
  overrides: readonly Override[],
): Promise<void> {
  if (command.startsWith('__complete')) return
  for (const { warning } of overrides) console.err(`Warning: ${visibleText(warning)}\n`)
  if (HARMLESS_COMMANDS.has(command) || !overrides.some(({ isTarget }) => isTarget)) return
  // A terminal that reports no size has no screen.
  if (console.screen === undefined && !(console.isTerminal && isatty(IN))) return
  console.err('Continue? [y/N] ')
  const reply = (await readReply(console)) ?? ''
  if (!/^y(?:es)?$/i.test(reply.trim())) throw new CommandFailure('cancelled; nothing was changed')
}
