import { accessSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Command } from '../../../cli/command.js'
import { badArguments, CommandFailure, goFailure } from '../../../cli/command-failure.js'
import { type Flag, type FlagValues, switchFlag } from '../../../cli/flag.js'
import { outputFormatOf } from '../../../cli/output-format.js'
import { printResult } from '../../../cli/printable.js'
import { namedEndpoints } from '../session/client-settings.js'
import {
  CONTEXT_FLAGS,
  type ContextFlag,
  type ContextSettings,
  contextNamed,
  isContextFlag,
  isContextName,
  readContexts,
  writeContexts,
} from '../session/context-file.js'
import { variableOf } from '../session/environment.js'
import { GLOBAL_FLAGS } from '../session/global-flags.js'
import type { Run, Session } from '../session/session.js'

const FILE_FLAGS: ReadonlySet<string> = new Set(['cacert', 'cert', 'key'])
const NO_PASSWORDS = 'a context does not store passwords; set ETCDCTL_PASSWORD or use the prompt'

function oneName({ args }: Session, verb: string): string {
  const [name, ...more] = args
  if (name === undefined || more.length > 0) {
    throw badArguments(`context ${verb} command requires a context name as its argument`)
  }
  if (isContextName(name)) return name
  const allowed = 'up to 63 letters, digits, dots, dashes, underscores and @'
  throw badArguments(`invalid context name ${JSON.stringify(name)}: ${allowed}`)
}

/** A flag's value as it is stored. Paths become absolute, so that they work in any directory. */
function storedText(flags: FlagValues, { name, type }: Flag): string {
  if (name === 'endpoints') return namedEndpoints(flags).join(',')
  const text = flags.shown(name, type)
  if (name === 'user' && text.includes(':')) throw badArguments(NO_PASSWORDS)
  if (text === '' || !FILE_FLAGS.has(name)) return text
  try {
    accessSync(text)
  } catch (error) {
    throw goFailure('open', text, error)
  }
  return resolve(text)
}

/** The existing settings, overridden by the flags that were given. An empty value removes one. */
function settingsOf(flags: FlagValues, existing: ContextSettings): ContextSettings {
  const settings: Partial<Record<ContextFlag, string>> = { ...existing }
  for (const flag of GLOBAL_FLAGS.filter(({ name }) => flags.isGiven(name))) {
    if (flag.name === 'password') throw badArguments(NO_PASSWORDS)
    if (!isContextFlag(flag.name)) {
      throw badArguments(
        `a context cannot store --${flag.name}, only --${CONTEXT_FLAGS.join(', --')}`,
      )
    }
    const text = storedText(flags, flag)
    if (text === '') delete settings[flag.name]
    else settings[flag.name] = text
  }
  if (settings.endpoints === undefined) throw badArguments('a context requires --endpoints')
  if ((settings.cert === undefined) !== (settings.key === undefined)) {
    throw badArguments('a context requires both --cert and --key, or neither')
  }
  return settings
}

async function set(session: Session): Promise<void> {
  const name = oneName(session, 'set')
  const { current, byName } = readContexts(session.environment)
  const settings = settingsOf(session.flags, byName.get(name) ?? {})
  writeContexts(session.environment, { current, byName: new Map(byName).set(name, settings) })
  session.console.out(`Context ${name} ${byName.has(name) ? 'updated' : 'added'}\n`)
}

async function use(session: Session): Promise<void> {
  const { args, console, environment, flags } = session
  if (flags.isOn('none') && args.length > 0) throw badArguments('give either a name or --none')
  const current = flags.isOn('none') ? undefined : oneName(session, 'use')
  const contexts = readContexts(environment)
  if (current !== undefined) contextNamed(contexts, current)
  writeContexts(environment, { current, byName: contexts.byName })
  console.out(current === undefined ? 'No current context\n' : `Switched to context ${current}\n`)
  if (current === undefined) return
  for (const variable of ['context', ...CONTEXT_FLAGS].map(variableOf)) {
    if (environment[variable])
      console.err(`Warning: ${variable} is set and overrides the context\n`)
  }
}

async function remove(session: Session): Promise<void> {
  const name = oneName(session, 'remove')
  const contexts = readContexts(session.environment)
  contextNamed(contexts, name)
  writeContexts(session.environment, {
    current: contexts.current === name ? undefined : contexts.current,
    byName: new Map([...contexts.byName].filter(([other]) => other !== name)),
  })
  session.console.out(`Context ${name} removed\n`)
}

async function current({ console, environment }: Session): Promise<void> {
  const name = environment.ETCDCTL_CONTEXT || readContexts(environment).current
  if (name === undefined) throw new CommandFailure('there is no current context')
  console.out(`${name}\n`)
}

async function list({ console, environment, flags }: Session): Promise<void> {
  const contexts = readContexts(environment)
  const currentName = environment.ETCDCTL_CONTEXT || contexts.current
  const all = [...contexts.byName]
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([name, settings]) => ({ name, current: name === currentName, ...settings }))
  const rows = all.map(({ current, name, endpoints = '', user = '', cacert = '', cert = '' }) => [
    current ? '*' : ' ',
    name,
    endpoints,
    user,
    cacert,
    cert,
  ])
  const printable = {
    simple: () => rows.map(([mark, name, endpoints]) => `${mark} ${name}, ${endpoints}\n`).join(''),
    table: () => ({ header: ['Current', 'Name', 'Endpoints', 'User', 'CA', 'Certificate'], rows }),
    json: () => `${JSON.stringify(all)}\n`,
  }
  printResult(console, printable, outputFormatOf(flags))
}

export const contextCommand: Command<Run> = {
  use: 'context <subcommand>',
  isExtension: true,
  short: 'Manages contexts: named sets of endpoints, TLS files and user',
  long:
    'A context stores the connection flags of a cluster under a name. Select it with\n' +
    '`context use`, --context or ETCDCTL_CONTEXT. Flags and variables override its settings.\n',
  commands: [
    { use: 'current', short: 'Prints the current context', takesNoArguments: true, run: current },
    { use: 'list', short: 'Lists the contexts', takesNoArguments: true, run: list },
    { use: 'remove <name>', short: 'Removes a context', run: remove },
    {
      use: 'set <name> [connection flags]',
      short: 'Adds a context, or updates the given settings of an existing one',
      long: `Stores --${CONTEXT_FLAGS.join(', --')}.\nAn empty value removes a setting.\n`,
      examples:
        '  etcdctl context set prod --endpoints https://m1:2379 --cacert ca.pem --user root',
      run: set,
    },
    {
      use: 'use <name>',
      short: 'Selects the context for later commands',
      flags: [switchFlag('none', 'select no context')],
      run: use,
    },
  ],
}
