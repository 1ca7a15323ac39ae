/** Help output in the format of etcd's v2 etcdctl. */
import { nameOf } from '../../../cli/command.js'
import { type Flag, switchFlag } from '../../../cli/flag.js'
import type { V2Command } from './command.js'

export const HELP_FLAG = switchFlag('help, h', 'show help')
export const VERSION_FLAG = switchFlag('version, v', 'print the version')

/** Two columns with at least two blanks between them. */
function columns(rows: readonly (readonly [string, string])[]): readonly string[] {
  const width = Math.max(...rows.map(([left]) => left.length)) + 2
  return rows.map(([left, right]) => `   ${left.padEnd(width)}${right}`)
}

function flagRow(flag: Flag): readonly [string, string] {
  const { type, default: text, help } = flag
  const named = /`([^`]*)`/.exec(help)?.[1]
  const value = type === 'bool' ? '' : ` ${named ?? 'value'}`
  const names = flag.letter === undefined ? [flag.name] : [flag.name, flag.letter]
  const shown = names.map((name) => `${name.length === 1 ? '-' : '--'}${name}${value}`).join(', ')
  const plain = help.replace(/`([^`]*)`/, '$1')
  if (type === 'bool' || text === '') return [shown, plain]
  return [shown, `${plain} (default: ${type === 'string' ? JSON.stringify(text) : text})`]
}

const isListed = ({ isHidden }: V2Command): boolean => isHidden !== true
const commandRow = (one: V2Command): readonly [string, string] => [nameOf(one), one.short]

/** `etcdctl --help`. */
export function programHelp(program: V2Command, flags: readonly Flag[], version: string): string {
  const help = ['help, h', 'Shows a list of commands or help for one command'] as const
  return [
    `NAME:\n   ${program.use} - ${program.short}`,
    `USAGE:\n   ${program.use} [global options] command [command options] [arguments...]`,
    `VERSION:\n   ${version}`,
    `COMMANDS:\n${columns([...(program.commands ?? []).filter(isListed).map(commandRow), help]).join('\n')}`,
    `GLOBAL OPTIONS:\n${columns(flags.map(flagRow)).join('\n')}\n`,
  ].join('\n\n')
}

/** The help of one command. `path` is its full name, starting with the program. */
export function commandHelp(path: string, command: V2Command): string {
  const { use, short, long, flags = [], commands } = command
  if (commands !== undefined) {
    return [
      `NAME:\n   ${path} - ${short}`,
      `USAGE:\n   ${path} command [command options] [arguments...]`,
      `COMMANDS:\n${columns(commands.map(commandRow)).join('\n')}`,
      `OPTIONS:\n${columns([flagRow(HELP_FLAG)]).join('\n')}\n   \n`,
    ].join('\n\n')
  }
  // etcdctl prints a blank where a command has no arguments.
  const argsUsage = use.slice(nameOf(command).length + 1) || ' '
  const options = flags.length === 0 ? '' : ' [command options]'
  return [
    `NAME:\n   ${path} - ${short}`,
    `USAGE:\n   ${path}${options} ${argsUsage}${flags.length === 0 && long === undefined ? '\n' : ''}`,
    ...(long === undefined ? [] : [`DESCRIPTION:\n   ${long}`]),
    ...(flags.length === 0 ? [] : [`OPTIONS:\n${columns(flags.map(flagRow)).join('\n')}\n   \n`]),
  ].join('\n\n')
}
