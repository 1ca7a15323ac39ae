import type { FlagRow } from './flag-definition.js'

/** Background work, and limits that few change. */
export const featuresFlags = [
  {
    name: 'corrupt-check-time',
    kind: 'duration',
    default: '0s',
    since: '3.6',
    older: ['experimental-corrupt-check-time'],
    help: 'Time between two comparisons of the stores of all members (0: none).',
  },
  {
    name: 'compact-hash-check-time',
    kind: 'duration',
    default: '1m',
    since: '3.6',
    older: ['experimental-compact-hash-check-time'],
    help: 'Time between two comparisons of compaction hashes.',
  },
  {
    name: 'compaction-batch-limit',
    kind: 'integer',
    default: '0',
    since: '3.6',
    older: ['experimental-compaction-batch-limit'],
    help: 'Most revisions that compaction looks at in one go (0: 1000).',
  },
  {
    name: 'peer-skip-client-san-verification',
    kind: 'boolean',
    since: '3.6',
    yaml: ['peer-transport-security', 'skip-client-san-verification'],
    older: ['experimental-peer-skip-client-san-verification'],
    help: 'Do not compare the names in a peer certificate with the address it comes from.',
  },
  {
    name: 'watch-progress-notify-interval',
    kind: 'duration',
    default: '0s',
    since: '3.6',
    older: ['experimental-watch-progress-notify-interval'],
    help: 'Time between two progress notifications of a quiet watch (0: 10m).',
  },
  {
    name: 'warning-apply-duration',
    kind: 'duration',
    default: '100ms',
    since: '3.6',
    older: ['experimental-warning-apply-duration'],
    help: 'Time after which applying an entry is logged as slow.',
  },
  {
    name: 'bootstrap-defrag-threshold-megabytes',
    kind: 'unsigned',
    default: '0',
    since: '3.6',
    older: ['experimental-bootstrap-defrag-threshold-megabytes'],
    help: 'Megabytes to be won that make the store be defragmented at start (0: never).',
  },
  {
    name: 'max-learners',
    kind: 'integer',
    default: '1',
    since: '3.6',
    older: ['experimental-max-learners'],
    help:
      'Maximum number of learners in the cluster.\n' +
      'Each member checks it when it applies a membership change, so use the same value on all.\n' +
      'A new member replays earlier changes: give it the highest value that the cluster has had.',
  },
  {
    name: 'replace-dead-members-after',
    kind: 'duration',
    own: '0.5.0',
    default: '0s',
    help:
      'Remove a member that no one has heard of for this long, once another one has taken its\n' +
      'place; 0s removes none.',
  },
  {
    name: 'compaction-sleep-interval',
    kind: 'duration',
    default: '0s',
    since: '3.6',
    older: ['experimental-compaction-sleep-interval'],
    help: 'Pause of compaction between two batches (0: 10ms).',
  },
  {
    name: 'downgrade-check-time',
    kind: 'duration',
    default: '5s',
    since: '3.6',
    older: ['experimental-downgrade-check-time'],
    help: 'Time between two checks whether a downgrade is complete.',
  },
  {
    name: 'snapshot-catchup-entries',
    kind: 'unsigned',
    default: '5000',
    since: '3.6',
    goType: 'uint64',
    older: ['experimental-snapshot-catchup-entries', 'experimental-snapshot-catch-up-entries'],
    help: 'Log entries kept after a snapshot for members that lag behind.',
  },
  {
    name: 'backup-dir',
    kind: 'text',
    own: '0.2.0',
    help:
      'Folder, or s3://bucket/prefix, that this member saves its store into by itself; none\n' +
      'without one.',
  },
  {
    name: 'backup-interval',
    kind: 'duration',
    own: '0.2.0',
    default: '24h0m0s',
    help: 'Time from one backup to the next.',
  },
  {
    name: 'backup-log-interval',
    kind: 'duration',
    own: '0.2.0',
    default: '1m0s',
    help: 'How late the log that is kept behind the backups may be; 0s keeps none.',
  },
  {
    name: 'backup-retention',
    kind: 'integer',
    own: '0.2.0',
    default: '7',
    help: 'How many of its backups the member keeps.',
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
      'The other members of the old one must not run on.',
  },
  {
    name: 'unsafe-no-fsync',
    kind: 'boolean',
    since: '3.4',
    help: 'Do not wait for the disk. A crash of the machine may then lose or spoil data.',
  },
] as const satisfies readonly FlagRow[]
