/** Generates the man pages in docs/man/ from the flag and command definitions. */

import { SERVER_VERSION } from '../../src/base/version.js'
import { type Command, type CommandPath, nameOf } from '../../src/cli/command.js'
import type { Flag } from '../../src/cli/flag.js'
import { defaultText, groupedCommands, isListed, sortedCommands } from '../../src/cli/usage.js'
import { etcdctl } from '../../src/cmd/etcdctl/program.js'
import { GLOBAL_FLAGS } from '../../src/cmd/etcdctl/session/global-flags.js'
import { etcdutl } from '../../src/cmd/etcdutl/commands.js'
import { limitationOf } from '../../src/config/flags/availability.js'
import { environmentName, type FlagDefinition } from '../../src/config/flags/flag-definition.js'
import { flagGroups } from '../../src/config/flags/flag-table.js'

/** Escapes text for roff. */
const plain = (text: string): string =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replace(/^(?=[.'])/gm, '\\&')

const bold = (text: string): string => `\\fB${plain(text)}\\fR`

interface Page {
  readonly name: string
  readonly short: string
  readonly synopsis: string
  readonly sections: readonly (readonly [title: string, body: string])[]
  readonly seeAlso: readonly string[]
}

function pageText({ name, short, synopsis, sections, seeAlso }: Page): string {
  const others = seeAlso.map((other) => `.BR ${other} (1)`).join(',\n')
  return [
    `.\\" Made by tools/generate/man-pages.ts; do not edit.`,
    `.TH ${name.toUpperCase()} 1 "" "etcd ${SERVER_VERSION}"`,
    `.SH NAME\n${name} \\- ${plain(short)}`,
    `.SH SYNOPSIS\n${bold(name)} ${plain(synopsis)}`,
    ...sections.map(([title, body]) => `.SH ${title.toUpperCase()}\n${body}`),
    `.SH SEE ALSO\n${others}\n`,
  ].join('\n')
}

/** An example command line, which must start on a new line. */
const EXAMPLE = /^(?=\$ )/gm

const item = (head: string, text: string): string =>
  `.TP\n${head}\n${plain(text).replace(EXAMPLE, '.br\n')}`

function flagItems(flags: readonly Flag[]): string {
  return flags
    .filter(({ isHidden, deprecated }) => isHidden !== true && deprecated === undefined)
    .toSorted((left, right) => (left.name < right.name ? -1 : 1))
    .map((flag) => {
      const letter = flag.letter === undefined ? '' : `${bold(`-${flag.letter}`)}, `
      const preset = defaultText(flag)
      const isSaid = !['', 'false', '0', '0s', '[]'].includes(preset)
      const head = `${letter}${bold(`--${flag.name}`)}${flag.type === 'bool' ? '' : ` \\fI${flag.type}\\fR`}`
      return item(head, `${flag.help}${isSaid ? ` (default ${preset})` : ''}`)
    })
    .join('\n')
}

/** The runnable commands, each with its parent commands. */
function leaves<Run>(place: CommandPath<Run>): readonly CommandPath<Run>[] {
  const command = place.at(-1) ?? place[0]
  if (command.run !== undefined) return [place]
  return sortedCommands(command.commands)
    .filter(isListed)
    .flatMap((below) => leaves<Run>([...place, below]))
}

function commandText(place: CommandPath<unknown>): string {
  const command: Command<unknown> = place.at(-1) ?? place[0]
  const above = place.slice(0, -1)
  const use = [...above.map(nameOf), command.use].join(' ')
  const flags = [...(command.flags ?? []), ...above.flatMap(({ sharedFlags = [] }) => sharedFlags)]
  const about = (command.long ?? command.short).trim()
  const items = flagItems(flags)
  return [item(bold(use), about), ...(items === '' ? [] : [`.RS\n${items}\n.RE`])].join('\n')
}

const etcdctlPage: Page = {
  name: 'etcdctl',
  short: 'reads, writes and watches the keys of an etcd cluster, and looks after its members',
  synopsis: '[global flags] command [flags] [arguments]',
  sections: [
    ...groupedCommands(etcdctl).map(([title, commands]) => {
      const places = commands.flatMap((command) => leaves([command]))
      return [title, places.map(commandText).join('\n')] as const
    }),
    ['Global flags', flagItems(GLOBAL_FLAGS)],
    [
      'Environment',
      [
        item(bold('ETCDCTL_API'), '3, or 2 for the commands of the v2 API.'),
        item(bold('ETCDCTL_ENDPOINTS'), 'Is --endpoints; so each global flag has its variable.'),
        item(bold('PAGER'), 'Shows long output at a terminal; less if unset.'),
        item(bold('NO_COLOR'), 'Set to anything, errors have no colours.'),
      ].join('\n'),
    ],
    [
      'Exit status',
      plain(
        '0: done. 1: a server refused, or a command or flag is unknown. 2: no connection. 3: standard ' +
          'input was not understood. 4: the output cannot have this form, or a flag this value. 5: the ' +
          'server ended a watch or a snapshot. 128: arguments are missing or do not go together.',
      ),
    ],
  ],
  seeAlso: ['etcd', 'etcdutl'],
}

const etcdutlPage: Page = {
  name: 'etcdutl',
  short: 'works on snapshots and data directories of etcd while no member runs on them',
  synopsis: 'command [flags] [arguments]',
  sections: [
    [
      'Commands',
      leaves([etcdutl])
        .map((place) => commandText([place[1] ?? place[0], ...place.slice(2)]))
        .join('\n'),
    ],
    ['Global flags', flagItems(etcdutl.sharedFlags ?? [])],
  ],
  seeAlso: ['etcd', 'etcdctl'],
}

const isServed = (flag: FlagDefinition): boolean =>
  flag.kind !== 'ignored' &&
  flag.kind !== 'removed' &&
  flag.help !== '' &&
  limitationOf(flag.feature) === undefined

function settingItem(flag: FlagDefinition): string {
  const preset = flag.shown ?? flag.default
  const text = flag.help + (preset === '' ? '' : ` (default ${preset})`)
  return item(`${bold(`--${flag.name}`)}, ${bold(environmentName(flag.name))}`, text)
}

const etcdPage: Page = {
  name: 'etcd',
  short: 'a member of a cluster that keeps keys and values',
  synopsis: '[flags]',
  sections: [
    [
      'Description',
      plain(
        'Runs one member in the foreground: it serves clients and the other members until SIGTERM. Each ' +
          'setting is a flag, a variable, or a key of the file that --config-file names.',
      ),
    ],
    ...flagGroups.flatMap(([heading, flags]) => {
      const served = flags.filter(isServed)
      return served.length === 0 ? [] : [[heading, served.map(settingItem).join('\n')] as const]
    }),
  ],
  seeAlso: ['etcdctl', 'etcdutl'],
}

/** The man pages by file name. */
export const manPages: Readonly<Record<string, string>> = {
  'etcd.1': pageText(etcdPage),
  'etcdctl.1': pageText(etcdctlPage),
  'etcdutl.1': pageText(etcdutlPage),
}
