/** The file in which `etcdctl context` stores named connection settings. */
import {
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { failureText } from '../../../base/failure-text.js'
import { CommandFailure, goFailure } from '../../../cli/command-failure.js'
import { decodeText } from '../../../platform/fs/text-file.js'
import type { Environment } from './environment.js'

/** The global flags that a context can store. Passwords and tokens are never stored. */
export const CONTEXT_FLAGS = [
  'endpoints',
  'cacert',
  'cert',
  'key',
  'user',
  'insecure-transport',
  'insecure-skip-tls-verify',
  'dial-timeout',
  'command-timeout',
] as const
export type ContextFlag = (typeof CONTEXT_FLAGS)[number]

/** Flag values as they would be typed. */
export type ContextSettings = Readonly<Partial<Record<ContextFlag, string>>>

export interface Contexts {
  /** The context that applies when none is named. */
  readonly current: string | undefined
  readonly byName: ReadonlyMap<string, ContextSettings>
}

const NO_CONTEXTS: Contexts = { current: undefined, byName: new Map() }

export const isContextFlag = (name: string): name is ContextFlag =>
  CONTEXT_FLAGS.some((flag) => flag === name)

export const isContextName = (name: string): boolean => /^\w[\w.@-]{0,62}$/.test(name)

/** Undefined if there is no home directory. */
function contextFile({
  XDG_CONFIG_HOME,
  USERPROFILE,
  HOME = USERPROFILE,
}: Environment): string | undefined {
  const directory = XDG_CONFIG_HOME || (HOME && join(HOME, '.config'))
  return directory ? join(directory, 'etcdctl', 'contexts.json') : undefined
}

function entriesOf(value: unknown, what: string): readonly (readonly [string, unknown])[] {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    return Object.entries(value)
  }
  throw new Error(`${what} is not a JSON object`)
}

function parseSettings(name: string, value: unknown): ContextSettings {
  const what = `context ${JSON.stringify(name)}`
  if (!isContextName(name)) throw new Error(`${what} has an invalid name`)
  const settings: Partial<Record<ContextFlag, string>> = {}
  for (const [flag, setting] of entriesOf(value, what)) {
    if (!isContextFlag(flag)) throw new Error(`${what} has the unknown key ${JSON.stringify(flag)}`)
    // String() joins a list of endpoints with commas.
    settings[flag] = String(setting ?? '')
  }
  if (!settings.endpoints) throw new Error(`${what} has no endpoints`)
  return settings
}

function parseContexts(text: string): Contexts {
  const file = new Map(entriesOf(JSON.parse(text.trim() || '{}'), 'the content'))
  const entries = entriesOf(file.get('contexts') ?? {}, '"contexts"')
  return {
    current: String(file.get('current') ?? '') || undefined,
    byName: new Map(entries.map(([name, value]) => [name, parseSettings(name, value)])),
  }
}

/** Reads the user's contexts. Throws a CommandFailure if the file exists but is unusable. */
export function readContexts(environment: Environment): Contexts {
  const path = contextFile(environment)
  if (path === undefined || !existsSync(path)) return NO_CONTEXTS
  try {
    return parseContexts(decodeText(readFileSync(path)))
  } catch (error) {
    throw new CommandFailure(`cannot read ${path}: ${failureText(error)}; fix or delete the file`)
  }
}

/** Replaces the file atomically. Only its owner can read it. */
export function writeContexts(environment: Environment, { current, byName }: Contexts): void {
  const file = contextFile(environment)
  if (file === undefined) {
    throw new CommandFailure('cannot save contexts: neither HOME nor XDG_CONFIG_HOME is set')
  }
  const text = `${JSON.stringify({ current, contexts: Object.fromEntries(byName) }, null, 2)}\n`
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    // Follow a symbolic link instead of replacing it.
    const path = existsSync(file) ? realpathSync(file) : file
    const temporary = `${path}.${process.pid}`
    writeFileSync(temporary, text, { mode: 0o600, flush: true })
    renameSync(temporary, path)
  } catch (error) {
    throw goFailure('write', file, error)
  }
}

/** The settings of a context. Throws a CommandFailure that lists the others if there is none. */
export function contextNamed({ byName }: Contexts, name: string): ContextSettings {
  const settings = byName.get(name)
  if (settings !== undefined) return settings
  const hint =
    byName.size === 0
      ? 'create it with `etcdctl context set`'
      : `the contexts are: ${[...byName.keys()].join(', ')}`
  throw new CommandFailure(`there is no context ${JSON.stringify(name)}; ${hint}`)
}
