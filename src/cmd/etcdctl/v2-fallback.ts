/**
 * Runs v2-only commands that are typed without `ETCDCTL_API=2`, as in older documentation: `etcdctl
 * set /a b`, `etcdctl cluster-health`.
 */
import { nameOf } from '../../cli/command.js'
import type { Console } from '../../cli/console.js'
import type { Flag } from '../../cli/flag.js'
import { splitFlag } from '../../cli/flag-parser.js'
import { etcdctl } from './program.js'
import { type Environment, variableOf } from './session/environment.js'
import { GLOBAL_FLAGS as V3_FLAGS } from './session/global-flags.js'
import { findFlag, isFlag } from './v2/flag-set.js'
import { HELP_FLAG } from './v2/help-text.js'
import { etcdctlV2, GLOBAL_FLAGS } from './v2/program.js'
import { runV2 } from './v2/run.js'

/** v3 flags and their v2 names. */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ['cacert', 'ca-file'],
  ['cert', 'cert-file'],
  ['key', 'key-file'],
  ['user', 'username'],
  ['write-out', 'output'],
  ['w', 'output'],
  ['d', 'discovery-srv'],
  ['dial-timeout', 'timeout'],
  ['command-timeout', 'total-timeout'],
])

/** v3 environment variables and their v2 names. */
const VARIABLES = [
  ['ETCDCTL_CACERT', 'ETCDCTL_CA_FILE'],
  ['ETCDCTL_CERT', 'ETCDCTL_CERT_FILE'],
  ['ETCDCTL_KEY', 'ETCDCTL_KEY_FILE'],
] as const

/** The arguments after this command's key are another command line, with its own flags. */
const TAKES_COMMAND = 'exec-watch'

interface GivenFlag {
  /** Without dashes. */
  readonly name: string
  readonly value: string | undefined
}

interface Line {
  readonly flags: readonly GivenFlag[]
  /** The command with its own flags and arguments. */
  readonly words: readonly string[]
}

/** Parses a global flag of either API at index `at`. Returns undefined if there is none. */
function globalFlag(
  words: readonly string[],
  at: number,
): { readonly flag: GivenFlag; readonly next: number } | undefined {
  const { name = '', attached: own } = splitFlag(words[at] ?? '') ?? {}
  const type = (findFlag(GLOBAL_FLAGS, name) ?? findFlag(V3_FLAGS, name))?.type
  if (type === undefined) return undefined
  if (own !== undefined || type === 'bool') return { flag: { name, value: own }, next: at + 1 }
  return { flag: { name, value: words[at + 1] ?? '' }, next: at + 2 }
}

/** Extracts the global flags, including those after the command name, where v3 allows them. */
function splitGlobalFlags(all: readonly string[]): Line {
  const flags: GivenFlag[] = []
  const words: string[] = []
  let own: readonly Flag[] = []
  for (let at = 0; at < all.length; ) {
    const word = all[at] ?? ''
    const found = isFlag(own, word) ? undefined : globalFlag(all, at)
    if (word === '--' || words[0] === TAKES_COMMAND)
      return { flags, words: [...words, ...all.slice(at)] }
    if (found === undefined) {
      words.push(word)
      if (words.length === 1) {
        const command = etcdctlV2.commands?.find((one) => nameOf(one) === word)
        own = [HELP_FLAG, ...(command?.flags ?? [])]
      }
      at += 1
    } else {
      flags.push(found.flag)
      at = found.next
    }
  }
  return { flags, words }
}

/** Translates the global flags to v2 syntax. */
function v2GlobalArgs(flags: readonly GivenFlag[], environment: Environment): readonly string[] {
  const givenAs = (name: string, variable: string): string =>
    flags.findLast((flag) => flag.name === name)?.value ?? environment[variable] ?? ''
  const password = givenAs('password', 'ETCDCTL_PASSWORD')
  const user = givenAs('user', 'ETCDCTL_USER')
  const login = password === '' || user === '' ? user : `${user}:${password}`
  return [
    ...(login === '' ? [] : [`--username=${login}`]),
    ...flags.flatMap(({ name, value }) => {
      if (name === 'user' || name === 'password' || name === 'context') return []
      const renamed = RENAMED.get(name) ?? name
      return [`--${renamed}${value === undefined ? '' : `=${value}`}`]
    }),
  ]
}

function variablesOf(flags: readonly GivenFlag[], environment: Environment): Environment {
  const all: Record<string, string | undefined> = { ...environment }
  for (const { name, value } of flags) {
    if (name === 'context' || name === 'password') all[variableOf(name)] = value
  }
  for (const [newer, older] of VARIABLES) all[older] ??= all[newer]
  return all
}

/**
 * Runs a v2-only command and returns its exit code. Returns undefined for a v3 command or an
 * unknown one.
 */
export async function runOnlyV2(
  all: readonly string[],
  environment: Environment,
  console?: Console,
): Promise<number | undefined> {
  const { flags, words } = splitGlobalFlags(all)
  const topic = words[0] === 'help' ? words[1] : words[0]
  const isInV2 = etcdctlV2.commands?.some((command) => nameOf(command) === topic) === true
  const isInV3 = etcdctl.commands?.some((command) => nameOf(command) === topic) === true
  if (!isInV2 || isInV3) return undefined
  const variables = variablesOf(flags, environment)
  return runV2([...v2GlobalArgs(flags, environment), ...words], variables, console)
}
