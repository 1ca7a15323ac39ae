/**
 * Parses subcommands of the server, such as `etcd gateway start --flag value`. As in etcd, help
 * goes to standard output, and errors go to standard error with the usage.
 */
import { type Command, nameOf } from './command.js'
import type { FlagValues } from './flag.js'
import { parseCommandLine, usageErrorText } from './parse.js'
import { helpText, usageText } from './usage.js'

type SubCommandOutcome =
  | Readonly<{ kind: 'run'; values: FlagValues }>
  | Readonly<{ kind: 'print'; stdout: string; stderr: string; exitCode: number }>

/** Parses the arguments after the subcommand's name. */
export function parseSubCommand(
  command: Command<true>,
  words: readonly string[],
): SubCommandOutcome {
  const etcd = { use: 'etcd', short: '', commands: [command] }
  const asked = parseCommandLine(etcd, [nameOf(command), ...words])
  if (asked.kind === 'run') return { kind: 'run', values: asked.read.values }
  if (asked.kind === 'mistake' || asked.kind === 'unknown-command') {
    const stderr = `${usageErrorText(asked)}${usageText(asked.commandPath)}\n${asked.message}`
    return { kind: 'print', stdout: '', stderr, exitCode: 1 }
  }
  return { kind: 'print', stdout: helpText(asked.commandPath), stderr: '', exitCode: 0 }
}
