/** The layers of src/. `npm run tidy` enforces them, and ARCHITECTURE.md shows them. */

/** `yes`: no clock, randomness, I/O or promises. `ports only`: all of those go through src/ports. */
export type Purity = 'yes' | 'ports only' | ''

export interface Layer {
  /** A layer imports only from strictly lower levels. */
  readonly level: number
  readonly directory: string
  readonly contents: string
  readonly pure: Purity
}

const layer = (level: number, directory: string, pure: Purity, contents: string): Layer => ({
  level,
  directory,
  contents,
  pure,
})

export const LAYERS: readonly Layer[] = [
  layer(0, 'base', 'yes', 'invariants, ids, checksums, the error catalog, Go-compatible formats'),
  layer(1, 'wire', 'yes', 'protobuf messages and their codecs'),
  layer(2, 'ports', 'yes', 'interfaces to the clock, disk, storage engine, network and logger'),
  layer(3, 'core', 'yes', 'Raft, MVCC, leases, auth, the v2 store, membership, and `apply`'),
  layer(4, 'diagnosis', 'yes', 'the checks of `etcdctl doctor`, which the console also runs'),
  layer(
    4,
    'store',
    'ports only',
    "the WAL, snapshot files, etcd's bbolt format, segments, the backend",
  ),
  layer(
    4,
    'key-restore',
    '',
    'bulk reads and writes, restores and key files, for `etcdctl` and the console',
  ),
  layer(4, 'runtime', '', 'V8 flags, forced garbage collection, undocumented Node.js APIs'),
  layer(5, 'platform', '', 'the real ports: file system, LevelDB, logging, TLS, password hashing'),
  layer(5, 'net', '', 'HTTP/1, HTTP/2, gRPC and the peer protocol'),
  layer(6, 'member', 'ports only', 'the Raft loop, admission, reads, leases, snapshots, watches'),
  layer(7, 'api', '', 'v3 gRPC, the JSON gateway, v2 HTTP, health and metrics, console routes'),
  layer(7, 'client', '', 'the v3 client that the package exports, and an internal v2 client'),
  layer(8, 'cli', '', 'flag parsing, help, shell completion and tables, as in etcd'),
  layer(9, 'config', '', 'the flag table; settings from flags, variables and YAML'),
  layer(10, 'backup', '', 'scheduled backups and the WAL archive'),
  layer(10, 'discovery', '', 'DNS SRV, v2 and v3 discovery, and the discovery service'),
  layer(10, 'join', '', '`--join`: bootstrapping a cluster or joining a running one'),
  layer(11, 'proxy', '', 'the gRPC proxy, the TCP gateway and the v2 proxy'),
  layer(12, 'server', '', 'a running server: startup, recovery, listeners, worker threads'),
  layer(13, 'cmd', '', 'the programs `etcd`, `etcdctl` and `etcdutl`'),
]

/**
 * Layers whose subdirectories are independent of each other. Only the listed subdirectories may
 * import their siblings.
 */
export const INDEPENDENT_PARTS: Readonly<Record<string, readonly string[]>> = {
  core: ['apply'],
  store: ['backend'],
  net: ['grpc', 'peer'],
  api: [],
  proxy: [],
}

/** Lower layers that a layer may not import. It declares an interface, and `server` injects one. */
export const INJECTED: Readonly<Record<string, readonly string[]>> = {
  api: ['member'],
}

/** The table in ARCHITECTURE.md. */
export function layersTable(): string {
  const rows = LAYERS.map(
    ({ level, directory, contents, pure }) =>
      `| ${level} | \`${directory}/\` | ${contents} | ${pure} |`,
  )
  return ['| level | directory | contents | pure |', '|---|---|---|---|', ...rows].join('\n')
}
