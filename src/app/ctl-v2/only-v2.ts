/**
 * Command lines that only the v2 API can mean, typed without `ETCDCTL_API=2`, as old documents have
 * them: `etcdctl set /a b`, `etcdctl cluster-health`.
 */
import { nameOf } from '../command-line/command.js'
import type { Console } from '../command-line/console.js'
import type { Flag } from '../command-line/flag.js'
import { splitFlag } from '../command-line/flag-words.js'
import type { Environment } from '../ctl/environment.js'
import { GLOBAL_FLAGS as V3_FLAGS } from '../ctl/global-flags.js'
import { etcdctl } from '../ctl/program.js'
import { findFlag, isFlag } from './flag-set.js'
import { HELP_FLAG } from './help-text.js'
import { etcdctlV2, GLOBAL_FLAGS } from './program.js'
import { runV2 } from './run.js'

/** Flags of the v3 API that the v2 API has by another name. */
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

/** The same for variables. */
const VARIABLES = [
  ['ETCDCTL_CACERT', 'ETCDCTL_CA_FILE'],
  ['ETCDCTL_CERT', 'ETCDCTL_CERT_FILE'],
  ['ETCDCTL_KEY', 'ETCDCTL_KEY_FILE'],
] as const

/** The words behind its key are a command of their own, with flags of its own. */
const TAKES_COMMAND = 'exec-watch'

interface GivenFlag {
  /** Without dashes. */
  readonly name: string
  readonly value: string | undefined
}

interface Line {
  readonly flags: readonly GivenFlag[]
  /** The command and what is its own. */
  readonly words: readonly string[]
}

/** Reads the global flag of either API at `at`; undefined = there is none. */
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

/** Takes global flags out, also from behind the command, where the v3 API has them too. */
function takeApart(all: readonly string[]): Line {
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

/** The words in front of the command, as the v2 API has them. */
function frontWords(flags: readonly GivenFlag[], environment: Environment): readonly string[] {
  const givenAs = (name: string, variable: string): string =>
    flags.findLast((flag) => flag.name === name)?.value ?? environment[variable] ?? ''
  const password = givenAs('password', 'ETCDCTL_PASSWORD')
  const user = givenAs('user', 'ETCDCTL_USER')
  const login = password === '' || user === '' ? user : `${user}:${password}`
  return [
    ...(login === '' ? [] : [`--username=${login}`]),
    ...flags.flatMap(({ name, value }) => {
      if (name === 'user' || name === 'password') return []
      const renamed = RENAMED.get(name) ?? name
      return [`--${renamed}${value === undefined ? '' : `=${value}`}`]
    }),
  ]
}

function variablesOf(environment: Environment): Environment {
  const all: Record<string, string | undefined> = { ...environment }
  for (const [newer, older] of VARIABLES) all[older] ??= all[newer]
  return all
}

/**
 * Runs such a line and returns its exit code; undefined = the command is one of the v3 API, or
 * unknown.
 */
export async function runOnlyV2(
  all: readonly string[],
  environment: Environment,
  console?: Console,
): Promise<number | undefined> {
  const { flags, words } = takeApart(all)
  const topic = words[0] === 'help' ? words[1] : words[0]
  const isInV2 = etcdctlV2.commands?.some((command) => nameOf(command) === topic) === true
  const isInV3 = etcdctl.commands?.some((command) => nameOf(command) === topic) === true
  if (!isInV2 || isInV3) return undefined
  return runV2([...frontWords(flags, environment), ...words], variablesOf(environment), console)
}
