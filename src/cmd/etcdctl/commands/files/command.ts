import type { Command } from '../../../../cli/command.js'
import { countFlag, switchFlag, textFlag } from '../../../../cli/flag.js'
import type { Run } from '../../session/session.js'
import { RANGE_FLAGS } from '../restore/command.js'

export const exportCommand: Command<Run> = {
  use: 'export [options] <key> [range_end]',
  isExtension: true,
  short: 'Prints a key or a range as a file for `etcdctl apply`',
  long: 'Prints the keys of one revision, in key order. It omits keys that have a lease.\n',
  examples: '  etcdctl export /app/ --prefix > app.yaml',
  flags: [
    ...RANGE_FLAGS,
    countFlag('rev', 'export the keys as they were at this revision'),
    textFlag('format', 'yaml, json or csv; the default is yaml, or json with -w json'),
  ],
  run: async (session) => (await import('./export.js')).runExport(session),
}

export const applyCommand: Command<Run> = {
  use: 'apply [options] <file>',
  isExtension: true,
  short: 'Writes the keys of a YAML, JSON or CSV file that differ from the cluster',
  long:
    'Prints the difference and writes it, in one transaction if it fits. It stops if another\n' +
    'client changes one of these keys meanwhile, and never changes a key that has a lease.\n' +
    'It also reads the output of `etcdctl get -w json`. The file - is standard input.\n',
  examples:
    '  etcdctl apply app.yaml --prefix /app/ --prune --dry-run\n' +
    '  etcdctl export /app/ --prefix | etcdctl apply - --prefix /app/ --dest-prefix /staging/',
  flags: [
    textFlag('prefix', 'the prefix that every key of the file must have'),
    textFlag('dest-prefix', 'write the keys with this prefix instead of --prefix'),
    switchFlag('prune', 'delete the keys with the prefix that are not in the file'),
    switchFlag('dry-run', 'write nothing, and exit with 8 if there is a difference'),
  ],
  run: async (session) => (await import('./apply.js')).runApply(session),
}
