/** Generates docs/reference/etcdctl.md from the command definitions. */

import { type Command, type CommandPath, nameOf } from '../../src/cli/command.js'
import type { Flag } from '../../src/cli/flag.js'
import { defaultText, isListed, sortedCommands } from '../../src/cli/usage.js'
import { etcdctl } from '../../src/cmd/etcdctl/program.js'
import { GLOBAL_FLAGS } from '../../src/cmd/etcdctl/session/global-flags.js'
import { cell, generatedNotice, table } from './markdown.js'

/** The exit codes, for this page and the man page. */
export const EXIT_CODES: readonly (readonly [code: string, meaning: string])[] = [
  ['0', 'Success.'],
  [
    '1',
    'The server rejected the request, a restore is incomplete, or a command or flag is unknown.',
  ],
  [
    '2',
    'The connection or the login failed. As in etcd, the code is then 1 for endpoint health and with --cluster, and 5 for snapshot save.',
  ],
  ['3', 'Standard input, or the file of apply, is invalid.'],
  ['4', 'The output format or the value of a flag is not supported.'],
  ['5', 'The server interrupted a watch or a snapshot.'],
  ['6', 'The doctor command found a current or imminent failure.'],
  ['8', 'With --dry-run, apply found a difference.'],
  ['75', 'The lock was still held by another client at the end of lock --timeout.'],
  ['128', 'Arguments are missing or conflict with each other.'],
]

const HEAD = `# etcdctl

${generatedNotice('etcdctl-docs.ts', 'test/cmd/etcdctl/docs.test.ts')}

\`etcdctl\` is the command-line client. This page lists its commands, flags, environment variables and exit codes.

It has the commands, flags, variables, output and exit codes of etcd 3.7's \`etcdctl\`, and adds commands such as \`doctor\`, \`top\` and \`shell\`. It works with this server and with etcd 3.4 or later.

## Examples

\`\`\`sh example
etcdctl put greeting hello
etcdctl get greeting --print-value-only
etcdctl --endpoints=host1:2379,host2:2379 endpoint status -w table
etcdctl watch greeting -- sh -c 'echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY'
etcdctl lock nightly-job ./run-it.sh
etcdctl top --cluster    # live leader, rates, latencies, sizes and busiest prefixes; q quits
etcdctl shell            # runs commands over one connection; Tab completes keys
\`\`\`

You can abbreviate a command to any unambiguous prefix: \`etcdctl mem l\` runs \`member list\`.

\`etcdctl del KEY END\` deletes the whole range from \`KEY\` up to \`END\`. As a safeguard, it waits two seconds first unless you pass \`--range\`.

\`etcdctl make-mirror\` copies the existing keys in key order, and then follows their changes. The first copy writes up to \`--max-txn-ops\` keys per transaction, and fewer if the limits of the destination or of a proxy require it. Writes that exceed a [tenant's rate limit](../operate/tenants.md) are retried with backoff, and an overloaded member gets ten seconds to recover. The keys of one transaction share a revision in the destination. With \`--max-txn-ops 1\`, each key gets its own revision, as with etcd's \`etcdctl\`.

The mirror skips the keys of etcd's locks and elections. Other leased keys become permanent. It waits while either cluster is down, and logs the \`--rev\` to resume from on standard error: every 30 seconds, and when it exits. If that revision is compacted, restart it with \`--prune\` instead, which also deletes the keys that the source no longer has. **\`--prune\` covers the whole destination prefix:** all keys if that prefix is empty, as with \`--no-dest-prefix\`. It keeps the destination's leased keys.

\`etcdctl history\` and \`etcdctl restore\` [undo a bad write](../operate/backup-restore.md#recover-deleted-or-overwritten-keys) while the cluster runs.

## Shell completion

Completion covers commands, flags and keys. Replace \`bash\` with \`zsh\` or \`fish\` for the script of those shells.

\`\`\`sh example
source <(etcdctl completion bash)
\`\`\`

## Environment variables

Every global flag has an environment variable, such as \`ETCDCTL_ENDPOINTS\` for \`--endpoints\`. It is an error if a flag and its variable have different values.

\`HTTPS_PROXY\` and \`NO_PROXY\` work as they do for the [Node.js client](../develop/client.md). The v2 commands also use \`HTTP_PROXY\` for \`http\` endpoints.

## Contexts

A context stores the connection flags of a cluster under a name, so that you do not have to retype them.

\`\`\`sh example
etcdctl context set prod --endpoints https://m1:2379,https://m2:2379,https://m3:2379 \\
  --cacert ca.pem --cert client.pem --key client-key.pem --user root
etcdctl context set dev --endpoints 127.0.0.1:2379
etcdctl context use dev               # for all later commands; undo with: context use --none
etcdctl --context prod member list    # for one command; or set ETCDCTL_CONTEXT
\`\`\`

- Flags and environment variables override the settings of a context. A warning on standard error names each variable that does. If \`ETCDCTL_ENDPOINTS\` sends a write to other endpoints than the context's, \`etcdctl\` asks for confirmation on a terminal.
- If you pass endpoints that are not in the current context, that context is not applied, so its credentials do not reach another cluster. Add \`--context\` to apply it anyway.
- A command that can overwrite or delete something first prints the context and its endpoints to standard error, such as \`Using context "dev" (127.0.0.1:2379)\`.
- A context stores no password. Set \`ETCDCTL_PASSWORD\`, or enter the password at the prompt.
- \`etcdctl shell\` keeps the context that it started with.
- The v2 commands use a context's endpoints, TLS files and user. With \`ETCDCTL_API=2\` there is no \`--context\` flag, so set \`ETCDCTL_CONTEXT\` instead.

Contexts are stored in \`etcdctl/contexts.json\` under \`$XDG_CONFIG_HOME\` or \`~/.config\`.

## Hints and paging

Connection and login errors are followed by a hint on how to fix them. On a terminal, \`etcdctl\` also adds hints to other errors and sends long output to \`$PAGER\`. If a read finds nothing but the key exists in the other API (v2 or v3), it says so. These terminal features never affect the output that scripts read.

## v2 commands

Set \`ETCDCTL_API=2\` to use the [v2 API](v2-api.md). \`ETCDCTL_API=2 etcdctl help\` lists its commands, which are those of \`etcdctl\` 3.4.

Commands that exist only for the v2 API, such as \`set\`, \`ls\` and \`cluster-health\`, also run without the variable. They then accept the global flags and variables of the v3 commands too.

## Commands that moved to etcdutl

\`snapshot restore\`, \`snapshot status\` and \`defrag --data-dir\` were part of \`etcdctl\` up to etcd 3.5. They still work, and print a notice that refers to [etcdutl](etcdutl.md).

## Exit codes

${table(['Code', 'Meaning'], EXIT_CODES)}

\`etcdctl lock\` with a command exits with the exit code of that command. If the lock is lost, because its lease may have expired or its key was deleted, \`lock\` and \`elect\` exit with 1. \`lock\` first sends SIGTERM to the command and its descendants, and SIGKILL 2 seconds later; on Windows, it terminates them at once. It cannot stop a daemon that has detached from the command, or a process of another user.

With \`--timeout\`, \`lock\` leaves the queue after that time and exits with 75, without running the command. \`--timeout 0\` tries once. If the cluster does not respond to the first attempt within the timeout, or within 5 seconds if that is longer, the exit code is 1.

## Commands of lock and watch

The command of \`lock\` or \`watch\` inherits the environment, the open descriptors, the resource limits and the ignored signals, such as SIGHUP under \`nohup\`. Unlike in etcd, the command of \`lock\` also reads the standard input, unless you redirect it.

The shell script \`bin/etcdctl\` records this state before Node.js changes it. If Node.js is started directly, as by npm's \`etcdctl\` when install scripts were disabled, the command gets a higher limit of open files, may lack descriptors, and ignores SIGHUP only if the redirections of \`nohup\` are in place.

## Global flags`

function flagTable(flags: readonly Flag[]): string {
  const rows = flags
    .filter(({ isHidden }) => isHidden !== true)
    .toSorted((left, right) => (left.name < right.name ? -1 : 1))
    .map((flag) => {
      const letter = flag.letter === undefined ? '' : `, \`-${flag.letter}\``
      const preset = defaultText(flag)
      const shown = ['', 'false', '0', '[]'].includes(preset) ? '' : `\`${preset}\``
      return [`\`--${flag.name}\`${letter}`, shown, cell(flag.help)]
    })
  return `${table(['Flag', 'Default', 'Description'], rows)}\n`
}

/** The runnable commands, each with its parent commands. */
function leaves<Run>(place: CommandPath<Run>): readonly CommandPath<Run>[] {
  const command = place.at(-1) ?? place[0]
  return sortedCommands(command.commands)
    .filter(isListed)
    .flatMap((below): readonly CommandPath<Run>[] => {
      const path: CommandPath<Run> = [...place, below]
      return [...(below.run === undefined ? [] : [path]), ...leaves(path)]
    })
}

function section(place: CommandPath<unknown>): string {
  const command: Command<unknown> = place.at(-1) ?? place[0]
  const above = place.slice(1, -1)
  const path = [...above.map(nameOf), command.use].join(' ')
  const flags = [...(command.flags ?? []), ...above.flatMap(({ sharedFlags = [] }) => sharedFlags)]
  const title = [...above, command].map(nameOf).join(' ')
  const flagList = flags.length === 0 ? '' : `\n${flagTable(flags)}`
  return `\n### ${title}\n\n\`etcdctl ${path}\`\n\n${cell(command.short).replace(/\.?$/, '.')}\n${flagList}`
}

/** The whole page. */
export const etcdctlPage = (): string =>
  `${HEAD}\n\n${flagTable(GLOBAL_FLAGS)}\n## Commands\n${leaves([etcdctl]).map(section).join('')}`
