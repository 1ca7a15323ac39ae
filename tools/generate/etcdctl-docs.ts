/** Generates docs/reference/etcdctl.md from the command definitions. */

import { type Command, type CommandPath, nameOf } from '../../src/cli/command.js'
import type { Flag } from '../../src/cli/flag.js'
import { defaultText, isListed, sortedCommands } from '../../src/cli/usage.js'
import { etcdctl } from '../../src/cmd/etcdctl/program.js'
import { GLOBAL_FLAGS } from '../../src/cmd/etcdctl/session/global-flags.js'

const HEAD = `# etcdctl

Made from the commands in \`src/cmd/etcdctl\`; do not edit. To rewrite it:
\`UPDATE_GOLDEN=1 npx vitest run --project unit test/cmd/etcdctl/docs.test.ts\`.

Commands, flags, variables, texts and exit codes are those of etcdctl 3.7. It works with members of this project and of etcd 3.4 or later.
What etcdctl had until 3.5 and \`etcdutl\` has now still works, with a line about that: \`snapshot restore\`, \`snapshot status\` and \`defrag --data-dir\`.
\`del KEY END\` deletes all keys between the two, and waits two seconds before unless \`--range\` is given.
\`ETCDCTL_API=2 etcdctl help\` shows the commands of the v2 API, which are those of etcdctl 3.4. Those that only the v2 API has, such as
\`set\`, \`ls\` and \`cluster-health\`, run without the variable too, also with the global flags and variables of the v3 API.

\`\`\`sh
etcdctl put greeting hello
etcdctl get greeting --print-value-only
etcdctl --endpoints=host1:2379,host2:2379 endpoint status -w table
etcdctl watch greeting -- sh -c 'echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY'
etcdctl lock nightly-job ./run-it.sh
etcdctl top --cluster                    # leader, rates, latencies, sizes, most written prefixes; q quits
etcdctl shell                            # commands over one connection; Tab completes keys
source <(etcdctl completion bash)        # also zsh and fish: offers commands, flags and keys
\`\`\`

| exit code | meaning |
|---|---|
| 0 | done |
| 1 | a server refused, or a command or flag is unknown; \`lock\` gives the code of its command |
| 2 | no connection, or the login failed |
| 3 | standard input was not understood |
| 4 | the output cannot have this form, or a flag this value |
| 5 | the server ended a watch, or a snapshot |
| 6 | \`doctor\` found something that does not work, or soon will not |
| 128 | arguments are missing or do not go together |

Each global flag has a variable: \`ETCDCTL_ENDPOINTS\` is \`--endpoints\`. One that says something else than its flag is refused.
Behind an error of the connection or the login stands what helps. At a terminal, and never in what scripts read, long output goes to
\`$PAGER\`, other errors name what helps too, and an empty answer names the other API if that has the key.
A command may be shortened while it stays the only one: \`etcdctl mem l\`. \`HTTPS_PROXY\` and \`NO_PROXY\` count as for
[programs](client.md#connecting); with the v2 API \`HTTP_PROXY\` counts too, for \`http\` endpoints.

## Global flags
`

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('\n', ' ')

function flagTable(flags: readonly Flag[]): string {
  const rows = flags
    .filter(({ isHidden }) => isHidden !== true)
    .toSorted((left, right) => (left.name < right.name ? -1 : 1))
    .map((flag) => {
      const letter = flag.letter === undefined ? '' : `, \`-${flag.letter}\``
      const preset = defaultText(flag)
      const shown = ['', 'false', '0', '[]'].includes(preset) ? '' : `\`${preset}\``
      return `| \`--${flag.name}\`${letter} | ${shown} | ${cell(flag.help)} |`
    })
  return ['| flag | default | what it does |', '|---|---|---|', ...rows, ''].join('\n')
}

/** The runnable commands, each with its parent commands. */
function leaves<Run>(place: CommandPath<Run>): readonly CommandPath<Run>[] {
  const command = place.at(-1) ?? place[0]
  return sortedCommands(command.commands)
    .filter(isListed)
    .flatMap((below): readonly CommandPath<Run>[] => {
      const path: CommandPath<Run> = [...place, below]
      return below.run === undefined ? leaves(path) : [path]
    })
}

function section(place: CommandPath<unknown>): string {
  const command: Command<unknown> = place.at(-1) ?? place[0]
  const above = place.slice(1, -1)
  const path = [...above.map(nameOf), command.use].join(' ')
  const flags = [...(command.flags ?? []), ...above.flatMap(({ sharedFlags = [] }) => sharedFlags)]
  const title = [...above, command].map(nameOf).join(' ')
  const table = flags.length === 0 ? '' : `\n${flagTable(flags)}`
  return `\n### ${title}\n\n\`etcdctl ${path}\`\n\n${cell(command.short).replace(/\.?$/, '.')}\n${table}`
}

/** The whole page. */
export const etcdctlPage = (): string =>
  `${HEAD}\n${flagTable(GLOBAL_FLAGS)}\n## Commands\n${leaves([etcdctl]).map(section).join('')}`
