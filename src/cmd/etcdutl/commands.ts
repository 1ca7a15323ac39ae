import { API_VERSION, SERVER_VERSION } from '../../base/version.js'
import type { Command } from '../../cli/command.js'
import { CommandFailure, EXIT } from '../../cli/command-failure.js'
import type { Flag } from '../../cli/flag.js'
import { ETCD_VERSIONS } from './backend/etcd-versions.js'
import { completionCommands } from './completion.js'
import type { Run } from './context/command-context.js'

const text = (name: string, help: string, more: Partial<Flag> = {}): Flag => ({
  name,
  type: 'string',
  default: '',
  help,
  ...more,
})

const requiredDir = (help: string): Flag => text('data-dir', help, { isRequired: true })

const DEFAULT_CLUSTER = 'default=http://localhost:2380'
const DEFAULT_PEER_URL = 'http://localhost:2380'
/** etcd's default. This project does not memory-map the backend, so the flag has no effect. */
const MEMORY_MAP_BYTES = '10737418240'

const identityFile = text(
  'identity-file',
  'File with age identities that decrypt the backups; can be repeated',
  { type: 'stringArray' },
)

const restoreFlags: readonly Flag[] = [
  text('data-dir', 'Path to the output data directory'),
  text('wal-dir', 'Path to the WAL directory (use --data-dir if none given)'),
  text('initial-cluster', 'Initial cluster configuration for restore bootstrap', {
    default: DEFAULT_CLUSTER,
  }),
  text(
    'initial-cluster-token',
    'Initial cluster token for the etcd cluster during restore bootstrap',
    { default: 'etcd-cluster' },
  ),
  text(
    'initial-advertise-peer-urls',
    "List of this member's peer URLs to advertise to the rest of the cluster",
    { default: DEFAULT_PEER_URL },
  ),
  text('name', 'Human-readable name for this member', { default: 'default' }),
  {
    name: 'skip-hash-check',
    type: 'bool',
    default: 'false',
    help: 'Ignore snapshot integrity hash value (required if copied from data directory)',
  },
  {
    name: 'initial-memory-map-size',
    type: 'uint',
    default: MEMORY_MAP_BYTES,
    help:
      'Initial memory map size of the database in bytes. ' +
      'It uses the default value if not defined or defined to 0',
  },
  {
    name: 'bump-revision',
    type: 'uint',
    default: '0',
    help:
      'How much to increase the latest revision after restore; 0 keeps it ' +
      '(default: enough that no revision is reused)',
  },
  {
    name: 'mark-compacted',
    type: 'bool',
    default: 'false',
    help:
      'Mark the latest revision after restore as the point of scheduled compaction ' +
      '(required if --bump-revision > 0, disallowed otherwise)',
  },
  {
    name: 'to-revision',
    type: 'uint',
    default: '0',
    help: 'Restore the keys as they were at this revision (default: the newest)',
  },
  text(
    'to-time',
    "Restore the state at this time, such as 2026-03-01T12:00:00Z, from a member's automatic " +
      'backups',
  ),
  identityFile,
  {
    name: 'accept-data-loss',
    type: 'bool',
    default: 'false',
    help: 'If backup files are missing or corrupt, restore the last state before them',
  },
  text(
    'v2-data',
    '"restore" the v2 data even if another program has changed the file, or "omit" it',
  ),
]

function v2DataOf(value: string): 'restore' | 'omit' | undefined {
  if (value === '') return undefined
  if (value === 'restore' || value === 'omit') return value
  const reason = `--v2-data must be "restore" or "omit", not ${JSON.stringify(value)}`
  throw new CommandFailure(reason, EXIT.badArguments)
}

const snapshot: Command<Run> = {
  use: 'snapshot <subcommand>',
  short: 'Manages etcd node snapshots',
  commands: [
    {
      use: 'save <filename>',
      short: 'Stores an etcd node backend snapshot to a given file',
      isHidden: true,
      hidesFlags: true,
      deprecated: 'Use `etcdctl snapshot save` to download snapshot',
      run: async () => (await import('./snapshot/run.js')).save(),
    },
    {
      use: 'list <backup-dir>',
      isExtension: true,
      short: 'Lists what the automatic backups in a directory or bucket can restore',
      long:
        'Lists the timelines in a backup directory or s3://bucket/prefix, with their restorable\n' +
        'revisions and times, gaps and sizes. To find the last revision of a range, it replays\n' +
        'the WAL archive in TMPDIR, which needs space for two copies of the backend.\n',
      flags: [
        identityFile,
        {
          name: 'verify',
          type: 'bool',
          default: 'false',
          help: 'Restore the newest state into TMPDIR and verify it; exit with code 1 on a failure',
        },
        {
          name: 'max-age',
          type: 'duration',
          default: '0s',
          help: 'With --verify, fail if the newest restorable state is older than this',
        },
      ],
      run: async (read, tools) => (await import('./snapshot/run.js')).list(read, tools),
    },
    {
      use: 'restore <filename> --data-dir {output dir} [options]',
      short: 'Restores an etcd member snapshot to an etcd directory',
      flags: restoreFlags,
      run: async (read, tools) => {
        const { restore } = await import('./snapshot/run.js')
        const { values } = read
        await restore(
          read,
          tools,
          { revision: values.number('to-revision'), time: values.text('to-time') },
          {
            identityFiles: values.list('identity-file'),
            acceptsDataLoss: values.isOn('accept-data-loss'),
            v2Data: v2DataOf(values.text('v2-data')),
          },
        )
      },
    },
    {
      use: 'status <filename>',
      short: 'Gets backend snapshot status of a given file',
      long:
        'When --write-out is set to simple, this command prints out comma-separated status lists ' +
        'for each endpoint.\nThe items in the lists are hash, revision, total keys, total size.\n',
      run: async (read, tools) => (await import('./snapshot/run.js')).status(read, tools),
    },
  ],
}

const backup: Command<Run> = {
  use: 'backup',
  short: '[legacy] offline backup of etcd directory',
  long: 'Prefer: `etcdctl snapshot save` instead.',
  flags: [
    requiredDir('Path to the etcd data dir'),
    text('wal-dir', 'Path to the etcd wal dir'),
    text('backup-dir', 'Path to the backup dir', { isRequired: true }),
    text('backup-wal-dir', 'Path to the backup wal dir'),
    { name: 'with-v3', type: 'bool', default: 'true', help: 'Backup v3 backend data' },
  ],
  run: async (read, tools) => (await import('./datadir/run.js')).backup(read, tools),
}

const check: Command<Run> = {
  use: 'check <subcommand>',
  short: 'commands for checking properties',
  commands: [
    {
      use: 'v2store',
      short: 'Check custom content in v2store',
      flags: [
        requiredDir('Required. A data directory not in use by etcd.'),
        text('wal-dir', 'Optional. A dedicated WAL directory.'),
      ],
      run: async (read, tools) => (await import('./datadir/run.js')).checkV2Store(read, tools),
    },
  ],
}

const exportCommand: Command<Run> = {
  use: 'export <data-dir> --to {output dir}',
  short: "Converts a data directory of this project to etcd's format",
  long:
    "Converts a data directory of this project to etcd's format. The result is the same " +
    'member\n' +
    'of the same cluster, with its WAL, keys, revisions, leases and users. The member must be\n' +
    'stopped. The source directory is not modified.\n',
  flags: [
    text('to', 'Path to the output data directory', { isRequired: true }),
    text('wal-dir', 'Path to the WAL directory (use the data directory if none given)'),
    text('to-wal-dir', 'Path to the output WAL directory (use --to if none given)'),
    text('etcd-version', `Version of etcd that will use the output (${ETCD_VERSIONS.join(', ')})`, {
      default: '3.5',
    }),
  ],
  run: async (read, tools) => (await import('./datadir/run.js')).exportTo(read, tools),
}

const migrate: Command<Run> = {
  use: 'migrate',
  short:
    'Migrates schema of etcd data dir files to make them compatible with different etcd version',
  flags: [
    requiredDir('Path to the etcd data dir'),
    text(
      'target-version',
      'Target etcd version to migrate contents of data dir. Minimal value 3.5. ' +
        'Format "X.Y" for example 3.6.',
      { isRequired: true },
    ),
    {
      name: 'force',
      type: 'bool',
      default: 'false',
      help: 'Ignore migration failure and forcefully override storage version. Not recommended.',
    },
  ],
  run: async (read, tools) => (await import('./datadir/run.js')).migrateTo(read, tools),
}

const verify: Command<Run> = {
  use: 'verify',
  short: 'Verifies the WAL, snapshots and backend of a data directory',
  flags: [
    requiredDir('Required. A data directory not in use by etcd.'),
    text('wal-dir', 'Optional. A dedicated WAL directory.'),
  ],
  run: async (read, tools) => (await import('./datadir/run.js')).verify(read, tools),
}

const inspect: Command<Run> = {
  use: 'inspect <filename or data-dir>',
  short: 'Shows the space usage of a snapshot or data directory',
  long:
    'Shows the space usage of a snapshot or data directory by prefix, by Kubernetes resource ' +
    'and\n' +
    'namespace, and by size. Also lists the largest keys, the keys with the most revisions,\n' +
    'deleted keys and leases.\n',
  flags: [
    text('against', 'An earlier snapshot or data directory to compare with'),
    text('html', 'Write an HTML report with charts to this file instead of printing tables'),
    {
      name: 'depth',
      type: 'uint',
      default: '2',
      help: 'Number of path segments in a prefix: /registry/pods/ has two',
    },
    { name: 'top', type: 'uint', default: '10', help: 'Maximum number of rows per table' },
  ],
  run: async (read, tools) => (await import('./inspect/run.js')).inspect(read, tools),
}

const rescue: Command<Run> = {
  use: 'rescue <data-dir>... [<snapshot file>...] [--data-dir {output dir}]',
  isExtension: true,
  short: 'Recovers a cluster from its data directories after quorum loss or corruption',
  long:
    'Reports which surviving data directory is the most up to date, and which writes each one\n' +
    'lacks. With --data-dir, creates the directory of a new cluster from all that is intact.\n' +
    'Corrupt data is replaced from the WAL, the other directories and the snapshot files. If\n' +
    'anything is or may be lost, the command lists it and exits with code 7.\n' +
    'The source directories, from this project or from etcd, are not modified and must not be\n' +
    'in use. For a separate WAL directory, write DATA-DIR:WAL-DIR.\n',
  flags: [
    text('data-dir', 'Path to the output data directory; without it nothing is written'),
    text('wal-dir', 'Path to the output WAL directory (use --data-dir if none given)'),
    text('name', 'Name of the member in the new cluster (default: its previous name)'),
    text('initial-advertise-peer-urls', 'Peer URLs of the member (default: its previous URLs)'),
    text('initial-cluster', 'All members of the new cluster (default: only this member)'),
    text('initial-cluster-token', 'Token of the new cluster (default: derived from the old WAL)'),
    {
      name: 'bump-revision',
      type: 'uint',
      default: '0',
      help: 'How much to increase the revision (default: enough that no revision is reused)',
    },
    identityFile,
    {
      name: 'skip-restore-check',
      type: 'bool',
      default: 'false',
      help: 'Accept snapshot files that are not known to be from after the last restore',
    },
  ],
  run: async (read, tools) => (await import('./rescue/rescue.js')).rescue(read, tools),
}

const FORMATS_HELP = 'set the output format (fields, json, protobuf, simple, table)'

/** The command tree: the commands of etcdutl 3.5 and later, plus this project's own. */
export const etcdutl: Command<Run> = {
  use: 'etcdutl',
  short: 'An administrative command line tool for etcd3.',
  allowsPrefixMatch: true,
  sharedFlags: [
    {
      name: 'timeout',
      type: 'duration',
      default: '10s',
      help: 'time to wait to obtain a file lock on db file, 0 to block indefinitely',
    },
    { name: 'write-out', letter: 'w', type: 'string', default: 'simple', help: FORMATS_HELP },
  ],
  commands: [
    backup,
    {
      use: 'defrag',
      short: 'Defragments the storage of the etcd',
      flags: [requiredDir('Required. Defragments a data directory not in use by etcd.')],
      run: async (read, tools) => (await import('./datadir/run.js')).defrag(read, tools),
    },
    snapshot,
    {
      use: 'version',
      short: 'Prints the version of etcdutl',
      run: async (_read, { terminal }) => {
        terminal.out(`etcdutl version: ${SERVER_VERSION}\nAPI version: ${API_VERSION}\n`)
      },
    },
    check,
    ...completionCommands(() => etcdutl),
    exportCommand,
    inspect,
    migrate,
    rescue,
    verify,
    {
      use: 'hashkv <filename>',
      short: 'Prints the KV history hash of a given file',
      flags: [
        {
          name: 'rev',
          type: 'int',
          default: '0',
          help: 'maximum revision to hash (default: latest revision)',
        },
      ],
      run: async (read, tools) => (await import('./snapshot/run.js')).hashKv(read, tools),
    },
  ],
}
