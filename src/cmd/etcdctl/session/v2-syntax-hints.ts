/** Hints that map v2 flags and commands to their v3 equivalents. */

/** v2 flags and their v3 equivalents. */
const FLAGS: ReadonlyMap<string, string> = new Map([
  ['ca-file', '--cacert'],
  ['cert-file', '--cert'],
  ['key-file', '--key'],
  ['username', '--user'],
  ['u', '--user'],
  ['endpoint', '--endpoints'],
  ['peers', '--endpoints'],
  ['C', '--endpoints'],
  ['output', '--write-out'],
  ['o', '-w'],
  ['timeout', '--command-timeout'],
  ['total-timeout', '--command-timeout'],
  ['recursive', '--prefix'],
])

/** Commands that only the v2 API has. */
const COMMANDS: ReadonlyMap<string, string> = new Map([
  ['set', 'put'],
  ['mk', 'put'],
  ['update', 'put'],
  ['ls', 'get --prefix --keys-only'],
  ['rm', 'del'],
  ['rmdir', 'del --prefix'],
  ['exec-watch', 'watch'],
  ['cluster-health', 'endpoint health'],
  ['backup', 'snapshot save'],
])

/** Suggests the correct syntax for a usage error, or returns undefined. */
export function syntaxHint(message: string): string | undefined {
  const flag = /^unknown (?:flag: --|shorthand flag: '.' in -)([\w-]+)/.exec(message)?.[1] ?? ''
  const flagHere = FLAGS.get(flag)
  if (flagHere !== undefined) {
    return `The v3 equivalent is ${flagHere}. For the v2 commands, set ETCDCTL_API=2.`
  }
  // The v2 commands and the etcd server also accept long flags with a single dash.
  if (/^unknown shorthand/.test(message) && flag.length > 2) {
    return `Flags of more than one letter begin with two dashes: --${flag}`
  }
  const command = /^unknown command "([^"]+)"/.exec(message)?.[1] ?? ''
  const commandHere = COMMANDS.get(command)
  if (commandHere !== undefined) {
    return `ETCDCTL_API=2 has ${command}; with ETCDCTL_API=3 it is ${commandHere}.`
  }
  const count = /time: missing unit in duration "([\d.]+)"/.exec(message)?.[1]
  return count === undefined ? undefined : `Add a unit, as in ${count}s for seconds.`
}
