import type { FlagRow } from './flag-definition.js'

/** Settings of a single member: directories, listeners, timing and limits. */
export const memberFlags = [
  {
    name: 'name',
    kind: 'text',
    default: 'default',
    since: '2.3',
    help: 'Name of this member, as used in --initial-cluster.',
  },
  {
    name: 'data-dir',
    kind: 'text',
    shown: '<name>.etcd',
    since: '2.3',
    help: 'Directory that holds all data of this member.',
  },
  {
    name: 'wal-dir',
    kind: 'text',
    since: '2.3',
    help: 'Separate directory for the write-ahead log. Empty: inside the data directory.',
  },
  {
    name: 'snapshot-count',
    kind: 'unsigned',
    default: '100000',
    since: '2.3',
    goType: 'uint64',
    // Measured with 20,000 v2 keys: at 10,000, a put takes 1.7 times the CPU time, and no member
    // uses less memory or starts faster.
    differs:
      'etcd 3.6 and 3.7 default to 10000, to save memory. Here that saves no memory, and each ' +
      'snapshot writes all v2 keys. Large entries trigger a snapshot sooner, after 32 MiB.',
    help: 'Number of committed entries that triggers a snapshot to disk.',
  },
  {
    name: 'heartbeat-interval',
    kind: 'unsigned',
    default: '100',
    since: '2.3',
    unit: 'ms',
    help: "Interval between the leader's heartbeats, in milliseconds.",
  },
  {
    name: 'election-timeout',
    kind: 'unsigned',
    default: '1000',
    since: '2.3',
    unit: 'ms',
    help: 'Time without contact with a leader before an election starts, in milliseconds.',
  },
  {
    name: 'initial-election-tick-advance',
    kind: 'boolean',
    default: 'true',
    since: '3.4',
    help: 'Shorten the first election timeout after startup.',
  },
  {
    name: 'listen-peer-urls',
    kind: 'urls',
    default: 'http://localhost:2380',
    since: '2.3',
    help: 'URLs to listen on for peer traffic.',
  },
  {
    name: 'listen-client-urls',
    kind: 'urls',
    default: 'http://localhost:2379',
    since: '2.3',
    help: 'URLs to listen on for clients: gRPC, and HTTP unless --listen-client-http-urls is set.',
  },
  {
    name: 'listen-client-http-urls',
    kind: 'urls',
    since: '3.5',
    help: 'URLs to listen on for HTTP only; --listen-client-urls then serves gRPC only.',
  },
  {
    name: 'max-snapshots',
    kind: 'unsigned',
    default: '5',
    since: '2.3',
    help: 'Maximum number of snapshot files to retain (0: unlimited).',
  },
  {
    name: 'max-wals',
    kind: 'unsigned',
    default: '5',
    since: '2.3',
    help: 'Maximum number of WAL files to retain (0: unlimited).',
  },
  {
    name: 'memory-mlock',
    kind: 'boolean',
    since: '3.6',
    feature: 'memory-lock',
    older: ['experimental-memory-mlock'],
    help: 'Keep the memory of the process from being swapped out.',
  },
  {
    name: 'memory-limit',
    kind: 'integer',
    unit: 'bytes',
    default: '0',
    help:
      "Memory limit of the process in bytes (0: the container's limit). Caches are sized\n" +
      'accordingly, and requests that add data are rejected near the limit.',
  },
  {
    name: 'client-threads',
    kind: 'integer',
    default: '0',
    help:
      'Number of worker threads for client connections (0: none). -1: one per two CPU cores,\n' +
      'or none with fewer than four cores. Not measured on more than two cores.',
  },
  {
    name: 'runtime-tuning',
    kind: 'boolean',
    default: 'true',
    help:
      'Use V8 flags, forced garbage collection and undocumented Node.js APIs to save CPU time\n' +
      'and memory. False also disables client threads.',
  },
  {
    name: 'quota-backend-bytes',
    kind: 'integer',
    default: '0',
    since: '3.4',
    unit: 'bytes',
    goType: 'int64',
    help: 'Backend size that raises an alarm and stops writes (0: 2 GiB; negative: no limit).',
  },
  {
    name: 'pressure-compaction-retention',
    kind: 'duration',
    default: '0s',
    help:
      'Compact the oldest history when this member nears its quota or its memory limit, but\n' +
      'never history that is younger than this, such as 5m (0s: disabled).',
  },
  {
    name: 'auto-disarm-nospace',
    kind: 'boolean',
    help:
      'While this member is the leader, disarm the NOSPACE alarm once the backend of every\n' +
      'member is at most 75% of its quota.',
  },
  {
    name: 'auto-repair',
    kind: 'boolean',
    default: 'true',
    help:
      'Replace a corrupt or missing backend with a copy from another member or from the WAL.\n' +
      'With --join, also replace the member if its WAL is corrupt.',
  },
  {
    name: 'backend-bbolt-freelist-type',
    kind: 'text',
    shown: 'map',
    since: '3.5',
    feature: 'bbolt-free-list',
    older: ['experimental-backend-bbolt-freelist-type'],
    help: 'bbolt freelist type: array or map.',
  },
  {
    name: 'backend-batch-interval',
    kind: 'duration',
    default: '0s',
    since: '3.4',
    help: 'Maximum time before pending changes are committed to the backend (0: 1s).',
  },
  {
    name: 'backend-batch-limit',
    kind: 'integer',
    default: '0',
    since: '3.4',
    help: 'Maximum number of pending changes before a backend commit (0: 10000).',
  },
  {
    name: 'max-txn-ops',
    kind: 'unsigned',
    default: '128',
    since: '3.4',
    help: 'Maximum number of operations in a transaction.',
  },
  {
    name: 'max-request-bytes',
    kind: 'unsigned',
    default: '1572864',
    since: '3.4',
    unit: 'bytes',
    help: 'Maximum size of a client request, in bytes.',
  },
  {
    name: 'max-concurrent-streams',
    kind: 'uint32',
    default: '4294967295',
    since: '3.4',
    goType: 'uint32',
    help:
      'Maximum concurrent streams per client connection, and for the JSON gateway as a whole\n' +
      '(0: no limit).',
  },
  {
    name: 'grpc-keepalive-min-time',
    kind: 'duration',
    default: '5s',
    since: '3.4',
    help: 'Minimum interval that a client must leave between keepalive pings.',
  },
  {
    name: 'grpc-keepalive-interval',
    kind: 'duration',
    default: '2h',
    since: '3.4',
    help: "Interval between the server's keepalive pings on an idle connection (0: no pings).",
  },
  {
    name: 'grpc-keepalive-timeout',
    kind: 'duration',
    default: '20s',
    since: '3.4',
    help: 'Time to wait for a ping response before closing the connection (0: no timeout).',
  },
  {
    name: 'socket-reuse-port',
    kind: 'boolean',
    since: '3.5',
    yaml: ['socket-options', 'reuse-port'],
    help: 'Set SO_REUSEPORT on listening sockets; needs Node.js 22.12.',
  },
  {
    name: 'socket-reuse-address',
    kind: 'boolean',
    since: '3.5',
    yaml: ['socket-options', 'reuse-address'],
    help: 'Set SO_REUSEADDR on listening sockets. It is always set, as in Go.',
  },
  {
    name: 'enable-grpc-gateway',
    kind: 'boolean',
    default: 'true',
    since: '3.4',
    feature: 'grpc-gateway',
    help: 'Serve the v3 API as JSON over HTTP.',
  },
  {
    name: 'enable-console',
    kind: 'boolean',
    default: 'true',
    help: 'Serve the web console at /console/. Requires --enable-grpc-gateway.',
  },
  {
    name: 'raft-read-timeout',
    kind: 'duration',
    default: '5s',
    since: '3.5',
    yaml: false,
    help: 'Read timeout of peer connections (at least 5s).',
  },
  {
    name: 'raft-write-timeout',
    kind: 'duration',
    default: '5s',
    since: '3.5',
    yaml: false,
    help: 'Write timeout of peer connections (at least 5s).',
  },
  {
    name: 'feature-gates',
    kind: 'gates',
    since: '3.6',
    help: 'Comma-separated feature gates to enable or disable: Name=true|false.',
  },
  { name: 'config-file', kind: 'text', since: '3.4', yaml: false },
  { name: 'check-config', kind: 'boolean', yaml: false, variable: 'unread' },
  { name: 'version', kind: 'boolean', since: '2.3', yaml: false },
] as const satisfies readonly FlagRow[]
