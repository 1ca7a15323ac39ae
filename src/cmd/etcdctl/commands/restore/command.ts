import type { Command } from '../../../../cli/command.js'
import { countFlag, switchFlag, textFlag, textsFlag } from '../../../../cli/flag.js'
import type { Run } from '../../session/session.js'

/** The flags that `selectedRange` reads. */
export const RANGE_FLAGS = [
  switchFlag('prefix', 'select the keys with this prefix'),
  switchFlag('from-key', 'select the keys that are greater than or equal to the given key'),
]

const BACKUP_FLAGS = [
  textFlag('from', "read a snapshot file or a backup location instead of the cluster's history"),
  textsFlag('identity-file', 'file with age identities that decrypt --from; can be repeated'),
  switchFlag(
    'skip-hash-check',
    'accept a snapshot file without a checksum, such as member/snap/db',
  ),
]

const TIME_FORMATS =
  'A time is 14:04 or 14:04:30 (today), 2026-03-01T14:04 (local time), the same with Z or an\n' +
  'offset such as +01:00, or an age such as 90m. Members of etcd do not record times.\n'

export const historyCommand: Command<Run> = {
  use: 'history [options] <key> [range_end]',
  isExtension: true,
  short: 'Lists the revisions that changed a key or a range, and finds mass deletions',
  long:
    'Prints one line per revision since the last compaction: its approximate time, its puts and\n' +
    'deletions, and one of its keys. It ends at the current revision, and names the largest\n' +
    'deletion. It needs read permission for the range. With a backup location in --from, it\n' +
    `needs no cluster, and prints the exact time and the user.\n${TIME_FORMATS}`,
  examples:
    '  etcdctl history /app/ --prefix --since 1h\n' +
    '  etcdctl history /app/ --prefix --min-keys 100 --from /var/backups/etcd',
  flags: [
    ...RANGE_FLAGS,
    textFlag('since', 'start at this time or age'),
    countFlag('rev', 'start at this revision'),
    countFlag('min-keys', 'list only the revisions that changed at least this many keys'),
    ...BACKUP_FLAGS,
  ],
  run: async (session) => (await import('./history.js')).runHistory(session),
}

export const restoreCommand: Command<Run> = {
  use: 'restore [options] [key] [range_end]',
  isExtension: true,
  short: 'Undoes revisions, or restores keys from an earlier revision, while the cluster runs',
  long:
    '--undo reverts what some revisions changed, in all keys or in the given ones, and keeps\n' +
    'the keys that were written or deleted since. --rev and --time recreate all missing keys\n' +
    'of a range, also those that were deleted on purpose.\n' +
    'A key gets its old lease, and is skipped if that lease has expired. The keys of locks and\n' +
    'elections, and keys that currently have a lease, are never written or deleted. It needs\n' +
    'read and write permission for the range.\n' +
    'The exit code is 0 only if the restore is complete. After an interruption, run it again.\n' +
    `${TIME_FORMATS}To restore a whole cluster, use \`etcdutl snapshot restore\`.\n`,
  examples:
    '  etcdctl restore --undo 48211 --dry-run\n' +
    '  etcdctl restore /app/ --prefix --rev 48210\n' +
    '  etcdctl restore /app/ --prefix --time 14:04 --from s3://bucket/etcd',
  flags: [
    ...RANGE_FLAGS,
    textFlag('undo', 'revert these revisions: REV, FIRST..LAST, or a comma-separated list'),
    countFlag('rev', 'restore the keys as they were at this revision'),
    textFlag('time', 'restore the keys as they were at this time or age'),
    ...BACKUP_FLAGS,
    switchFlag('exact', 'also revert changed keys and delete newer keys, after a confirmation'),
    switchFlag('yes, y', 'do not ask for the confirmation'),
    switchFlag('dry-run', 'list the keys that would be written, and write nothing'),
  ],
  run: async (session) => (await import('./restore.js')).runRestoreCommand(session),
}
