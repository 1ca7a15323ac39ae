/** The folders of src/ and how they are stacked: what `tidy` checks and ARCHITECTURE.md shows. */

/** `yes`: no clock, randomness, I/O or promise; `ports only`: the world is met through src/ports. */
export type Purity = 'yes' | 'ports only' | ''

export interface Layer {
  /** Imports go to a strictly lower level only. */
  readonly level: number
  readonly folder: string
  readonly what: string
  readonly pure: Purity
}

export const LAYERS: readonly Layer[] = [
  {
    level: 0,
    folder: 'base',
    what: 'invariants, ids, checksums, the catalogue of errors, JSON as Go writes it',
    pure: 'yes',
  },
  {
    level: 1,
    folder: 'wire',
    what: 'protobuf messages as plain data, and their codecs',
    pure: 'yes',
  },
  {
    level: 2,
    folder: 'ports',
    what: 'the doors to the world, as types: clock, disk, engine, network, log',
    pure: 'yes',
  },
  {
    level: 3,
    folder: 'core',
    what: '`raft`, `mvcc`, `lease`, `auth`, `v2store`, `membership`; above them `apply`: one committed entry → changes, outcome, events',
    pure: 'yes',
  },
  {
    level: 4,
    folder: 'store',
    what: '`wal`, `snapshot` and `bolt` (the database file) in the formats of etcd; above `bolt` the `backend`: buckets over a key-value engine',
    pure: 'ports only',
  },
  {
    level: 4,
    folder: 'runtime',
    what: 'every V8 flag, forced garbage collection and undocumented Node.js API',
    pure: '',
  },
  {
    level: 5,
    folder: 'platform',
    what: 'the real ports: clock, disk, log, TLS; `leveldb`: the engine, and readers and writers of its files',
    pure: '',
  },
  {
    level: 5,
    folder: 'net',
    what: 'the protocols: `http1` and `http2`; above them `grpc`, and `peer`: the protocol between members',
    pure: '',
  },
  {
    level: 6,
    folder: 'member',
    what: 'one member: proposals, reads, leases, snapshots in one loop; `watch`: events to watchers; `compose`: a member from its parts',
    pure: 'ports only',
  },
  {
    level: 7,
    folder: 'api',
    what: 'what clients call: `v3` (gRPC), `gateway` (v3 as JSON), `console` (its page for browsers), `v2` (HTTP), `ops` (health, version, metrics)',
    pure: '',
  },
  {
    level: 7,
    folder: 'client',
    what: 'the one client of an etcd, over the network or in memory; `v2`: that of the v2 API',
    pure: '',
  },
  {
    level: 8,
    folder: 'app',
    what: 'the program: `config`, `discovery`, `join`, `daemon`, `threads` (those that serve clients), `proxy`, `migrate`, `commands`; `ctl`, `ctl-v2` and `utl`: the tools; `command-line`: their flags, help, console, tables and failures, in the form of etcd',
    pure: '',
  },
]

/** In these folders the parts do not import each other; the parts named here stand above the others. */
export const PARTS_APART: Readonly<Record<string, readonly string[]>> = {
  core: ['apply'],
  store: ['backend'],
  net: ['grpc', 'peer'],
  api: [],
}

/**
 * Folders that declare what they need of the ones named here instead of importing them. A folder
 * above both hands it in.
 */
export const HANDED_IN: Readonly<Record<string, readonly string[]>> = {
  api: ['member'],
}

/** The table in ARCHITECTURE.md. */
export function layersTable(): string {
  const rows = LAYERS.map(
    ({ level, folder, what, pure }) => `| ${level} | \`${folder}/\` | ${what} | ${pure} |`,
  )
  return ['| level | folder | what it is | pure |', '|---|---|---|---|', ...rows].join('\n')
}
