/**
 * Maps a log line to the package of etcd 3.4 that logs the same event, for `--log-package-levels`.
 * A line is identified by the start of its message, or else by its call site.
 */

const PACKAGE_BY_MESSAGE: readonly (readonly [string, string])[] = [
  ['raft.node: ', 'raft'],
  ['compact tree index', 'mvcc'],
  ['finished scheduled compaction', 'mvcc'],
  ['defragmenting', 'mvcc/backend'],
  ['finished defragmenting', 'mvcc/backend'],
  ['enabled capabilities for version', 'etcdserver/api'],
  ['added member', 'etcdserver/membership'],
  ['updated member', 'etcdserver/membership'],
  ['removed member', 'etcdserver/membership'],
  ['promote member', 'etcdserver/membership'],
  ['recovered/added member', 'etcdserver/membership'],
  ['set cluster version', 'etcdserver/membership'],
  ['set initial cluster version', 'etcdserver/membership'],
  ['updated cluster version', 'etcdserver/membership'],
]

/** By file or directory below src/. The longest matching path wins. */
export const PACKAGE_BY_PATH: ReadonlyMap<string, string> = new Map([
  ['server/auth/token-provider.ts', 'auth'],
  ['member/apply/auth-events.ts', 'auth'],
  ['member/apply/plaintext-passwords.ts', 'auth'],
  ['server/maintenance/auto-compactor.ts', 'compactor'],
  ['discovery', 'discovery'],
  ['server/listeners/accepting-socket.ts', 'embed'],
  ['server/tls/certificate-expiry.ts', 'embed'],
  ['server/client-port/client-port.ts', 'embed'],
  ['server/listeners/connection-limit.ts', 'embed'],
  ['server/etcd-server.ts', 'embed'],
  ['server/run', 'embed'],
  ['server/client-port/http-app.ts', 'embed'],
  ['server/listeners/limit-warning.ts', 'embed'],
  ['server/peer-port/peer-port.ts', 'embed'],
  ['platform/tls/certificate-file.ts', 'embed'],
  ['platform/tls/reloaded-pair.ts', 'embed'],
  ['platform/tls/revocation-list.ts', 'embed'],
  ['platform/tls/trusted-cas.ts', 'embed'],
  ['server/datadir/data-directory.ts', 'etcdmain'],
  ['cmd/etcd/etcd-main.ts', 'etcdmain'],
  ['cmd/etcd/open-log.ts', 'etcdmain'],
  ['cmd/etcd/run-daemon.ts', 'etcdmain'],
  ['cmd/etcd/systemd.ts', 'etcdmain'],
  ['server/metrics/ops-source.ts', 'etcdserver/api/etcdhttp'],
  ['api/v2', 'etcdserver/api/v2http'],
  ['api/v2/auth-store.ts', 'etcdserver/auth'],
  ['platform/leveldb', 'mvcc/backend'],
  ['config', 'pkg/netutil'],
  ['cmd/etcd/process-exit.ts', 'pkg/osutil'],
  ['cmd/etcd/v2-proxy-command.ts', 'proxy/httpproxy'],
  ['proxy/v2', 'proxy/httpproxy'],
  ['net/peer', 'rafthttp'],
  ['store/snapshot', 'snap'],
  ['store/wal', 'wal'],
])

const DEFAULT_PACKAGE = 'etcdserver'

/** Every package that a line can belong to. */
export const logPackages: ReadonlySet<string> = new Set([
  DEFAULT_PACKAGE,
  ...PACKAGE_BY_MESSAGE.map(([, name]) => name),
  ...PACKAGE_BY_PATH.values(),
])

/** The package of a line. `callSite` has the form `member/member.ts:120`, if it is known. */
export function logPackageOf(message: string, callSite: string | undefined): string {
  const byMessage = PACKAGE_BY_MESSAGE.find(([start]) => message.startsWith(start))
  if (byMessage !== undefined) return byMessage[1]
  const segments = (callSite ?? '').replace(/:\d+$/, '').split('/')
  for (; segments.length > 0; segments.pop()) {
    const byPath = PACKAGE_BY_PATH.get(segments.join('/'))
    if (byPath !== undefined) return byPath
  }
  return DEFAULT_PACKAGE
}
