import type { Command } from '../../../../cli/command.js'
import { countFlag, switchFlag, textFlag } from '../../../../cli/flag.js'
import type { Run } from '../../session/session.js'
import { runOffline } from './run-etcdutl.js'
import { saveSnapshot } from './snapshot-save.js'

const status: Run = (session) =>
  runOffline(session, 'Deprecated: Use `etcdutl snapshot status` instead.', async (tools) =>
    (await import('../../../etcdutl/snapshot/run.js')).status(session.words, tools),
  )

const restore: Run = (session) =>
  runOffline(session, 'Deprecated: Use `etcdutl snapshot restore` instead.', async (tools) =>
    (await import('../../../etcdutl/snapshot/run.js')).restore(session.words, tools),
  )

const examples = `
# Save snapshot to a given file
etcdctl snapshot save /backup/etcd-snapshot.db

# Get snapshot from given address and save it to file
etcdctl snapshot save --endpoints=127.0.0.1:3000 /backup/etcd-snapshot.db

# Get snapshot from given address with certificates
etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/etcd/ca.crt \
--cert=/etc/etcd/etcd.crt --key=/etc/etcd/etcd.key snapshot save /backup/etcd-snapshot.db

# Get snapshot with certain user and password
etcdctl --user=root --password=password123 snapshot save /backup/etcd-snapshot.db

# Get snapshot from given address with timeout
etcdctl --endpoints=https://127.0.0.1:2379 --dial-timeout=20s snapshot save \
/backup/etcd-snapshot.db

# Save snapshot with desirable time format
etcdctl snapshot save /mnt/backup/etcd/backup_$(date +%Y%m%d_%H%M%S).db`
  .trim()
  .replace(/^/gm, '  ')

/** etcd 3.6 moved `restore` and `status` to etcdutl. They remain here for older scripts. */
export const snapshotCommand: Command<Run> = {
  use: 'snapshot <subcommand>',
  short: 'Manages etcd node snapshots',
  examples,
  commands: [
    {
      use: 'save <filename>',
      short: 'Stores an etcd node backend snapshot to a given file',
      examples,
      run: saveSnapshot,
    },
    {
      use: 'restore <filename> [options]',
      isHidden: true,
      short: 'Restores an etcd member snapshot to an etcd directory',
      long: 'Moved to `etcdutl snapshot restore ...`\n',
      flags: [
        textFlag('data-dir', 'Path to the data directory'),
        textFlag('wal-dir', 'Path to the WAL directory (use --data-dir if none given)'),
        textFlag(
          'initial-cluster',
          'Initial cluster configuration for restore bootstrap',
          'default=http://localhost:2380',
        ),
        textFlag(
          'initial-cluster-token',
          'Initial cluster token for the etcd cluster during restore bootstrap',
          'etcd-cluster',
        ),
        textFlag(
          'initial-advertise-peer-urls',
          "List of this member's peer URLs to advertise to the rest of the cluster",
          'http://localhost:2380',
        ),
        textFlag('name', 'Human-readable name for this member', 'default'),
        switchFlag(
          'skip-hash-check',
          'Ignore snapshot integrity hash value (required if copied from data directory)',
        ),
        countFlag('bump-revision', 'How much to increase the latest revision after restore'),
        switchFlag(
          'mark-compacted',
          'Mark the latest revision after restore as the point of scheduled compaction ' +
            '(required if --bump-revision > 0, disallowed otherwise)',
        ),
        countFlag(
          'initial-memory-map-size',
          'Initial memory map size of the database in bytes. ' +
            'It uses the default value if not defined or defined to 0',
        ),
      ],
      run: restore,
    },
    {
      use: 'status <filename>',
      isHidden: true,
      short: '[deprecated] Gets backend snapshot status of a given file',
      long:
        'When --write-out is set to simple, this command prints out comma-separated status lists ' +
        'for each endpoint.\n' +
        'The items in the lists are hash, revision, total keys, total size.\n\n' +
        "Moved to 'etcdutl snapshot status ...'\n",
      run: status,
    },
  ],
}
