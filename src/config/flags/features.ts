import type { FlagRow } from './flag-definition.js'

/** Background tasks and rarely changed limits. */
export const featuresFlags = [
  {
    name: 'corrupt-check-time',
    kind: 'duration',
    default: '0s',
    since: '3.6',
    older: ['experimental-corrupt-check-time'],
    help: "Interval between corruption checks that compare all members' data (0: disabled).",
  },
  {
    name: 'compact-hash-check-time',
    kind: 'duration',
    default: '1m',
    since: '3.6',
    older: ['experimental-compact-hash-check-time'],
    help: "Interval between comparisons of the members' compaction hashes.",
  },
  {
    name: 'compaction-batch-limit',
    kind: 'integer',
    default: '0',
    since: '3.6',
    older: ['experimental-compaction-batch-limit'],
    help: 'Maximum number of revisions that compaction processes per batch (0: 1000).',
  },
  {
    name: 'peer-skip-client-san-verification',
    kind: 'boolean',
    since: '3.6',
    yaml: ['peer-transport-security', 'skip-client-san-verification'],
    older: ['experimental-peer-skip-client-san-verification'],
    help: "Do not verify the SANs of a peer's client certificate against its source address.",
  },
  {
    name: 'watch-progress-notify-interval',
    kind: 'duration',
    default: '0s',
    since: '3.6',
    older: ['experimental-watch-progress-notify-interval'],
    help: 'Interval between progress notifications on an idle watch (0: 10m).',
  },
  {
    name: 'warning-apply-duration',
    kind: 'duration',
    default: '100ms',
    since: '3.6',
    older: ['experimental-warning-apply-duration'],
    help: 'Log a warning when applying an entry takes longer than this.',
  },
  {
    name: 'bootstrap-defrag-threshold-megabytes',
    kind: 'unsigned',
    default: '0',
    since: '3.6',
    older: ['experimental-bootstrap-defrag-threshold-megabytes'],
    help: 'Defragment the backend at startup if it frees at least this many MiB (0: never).',
  },
  {
    name: 'max-learners',
    kind: 'integer',
    default: '1',
    since: '3.6',
    older: ['experimental-max-learners'],
    help:
      'Maximum number of learners in the cluster.\n' +
      'The value of the member that receives the request to add a learner applies on all ' +
      'members.\n' +
      'Members that run etcd each apply their own value. In a cluster that has or had\n' +
      'such members, give every member the highest value that the cluster has had.',
  },
  {
    name: 'redirect-clients',
    kind: 'boolean',
    default: 'true',
    help: 'While this member is unhealthy, move gRPC clients to their other endpoints.',
  },
  {
    name: 'leader-priority',
    kind: 'uint32',
    default: '0',
    help: 'Prefer this member as the leader over healthy voters with a lower value.',
  },
  {
    name: 'auto-promote-learners',
    kind: 'boolean',
    help: 'While this member is the leader, promote learners to voters once they have caught up.',
  },
  {
    name: 'permanent-learners',
    kind: 'list',
    help: 'Names of learners that neither --auto-promote-learners nor --join promotes.',
  },
  {
    name: 'replace-dead-members-after',
    kind: 'duration',
    default: '0s',
    help:
      'Remove a member that has been unreachable for this long, once a replacement has joined\n' +
      '(0s: disabled).',
  },
  {
    name: 'compaction-sleep-interval',
    kind: 'duration',
    default: '0s',
    since: '3.6',
    older: ['experimental-compaction-sleep-interval'],
    help: 'Pause between compaction batches (0: 10ms).',
  },
  {
    name: 'downgrade-check-time',
    kind: 'duration',
    default: '5s',
    since: '3.6',
    older: ['experimental-downgrade-check-time'],
    help: 'Interval between checks for the completion of a downgrade.',
  },
  {
    name: 'snapshot-catchup-entries',
    kind: 'unsigned',
    default: '5000',
    since: '3.6',
    goType: 'uint64',
    older: ['experimental-snapshot-catchup-entries', 'experimental-snapshot-catch-up-entries'],
    help: 'Raft log entries kept in memory for lagging followers. Below 5000: no WAL catch-up.',
  },
  {
    name: 'backup-dir',
    kind: 'text',
    help: 'Directory or s3://bucket/prefix for automatic backups of this member. Empty: disabled.',
  },
  {
    name: 'backup-interval',
    kind: 'duration',
    default: '24h0m0s',
    help: 'Interval between automatic backups.',
  },
  {
    name: 'backup-log-interval',
    kind: 'duration',
    default: '1m0s',
    help: 'Maximum lag of the WAL archive, which allows point-in-time recovery (0s: no archive).',
  },
  {
    name: 'backup-retention',
    kind: 'integer',
    default: '7',
    help: 'Number of automatic backups to retain.',
  },
  {
    name: 'backup-compression',
    kind: 'choice',
    default: 'none',
    choices: ['none', 'gzip'],
    help: "Compression of automatic backups and the WAL archive: 'none' or 'gzip'.",
  },
  {
    name: 'backup-encryption-recipients',
    kind: 'list',
    help: 'Comma-separated age public keys to encrypt automatic backups and the WAL archive for.',
  },
] as const satisfies readonly FlagRow[]

/** Flags that may lose data. */
export const unsafeFlags = [
  {
    name: 'force-new-cluster',
    kind: 'boolean',
    since: '2.3',
    help:
      'Make this member, with its data, the only member of a new cluster.\n' +
      'The other members of the old cluster must not keep running.',
  },
  {
    name: 'unsafe-no-fsync',
    kind: 'boolean',
    since: '3.4',
    help: 'Disable fsync. A crash of the machine can then lose or corrupt data.',
  },
] as const satisfies readonly FlagRow[]
