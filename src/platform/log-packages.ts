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
  ['app/daemon/auth-tokens.ts', 'auth'],
  ['member/auth-events.ts', 'auth'],
  ['member/plain-passwords.ts', 'auth'],
  ['app/daemon/auto-compactor.ts', 'compactor'],
  ['app/discovery', 'discovery'],
  ['app/daemon/accepting-socket.ts', 'embed'],
  ['app/daemon/certificate-ends.ts', 'embed'],
  ['app/daemon/client-port.ts', 'embed'],
  ['app/daemon/connection-limit.ts', 'embed'],
  ['app/daemon/etcd-server.ts', 'embed'],
  ['app/daemon/http-pages.ts', 'embed'],
  ['app/daemon/limit-warning.ts', 'embed'],
  ['app/daemon/peer-port.ts', 'embed'],
  ['platform/reloaded-pair.ts', 'embed'],
  ['platform/revocation-list.ts', 'embed'],
  ['platform/trusted-authorities.ts', 'embed'],
  ['app/daemon/data-directory.ts', 'etcdmain'],
  ['app/daemon/etcd-main.ts', 'etcdmain'],
  ['app/daemon/open-process-log.ts', 'etcdmain'],
  ['app/daemon/run-daemon.ts', 'etcdmain'],
  ['app/daemon/systemd.ts', 'etcdmain'],
  ['app/daemon/ops-source.ts', 'etcdserver/api/etcdhttp'],
  ['api/v2', 'etcdserver/api/v2http'],
  ['api/v2/auth-store.ts', 'etcdserver/auth'],
  ['platform/leveldb', 'mvcc/backend'],
  ['app/config', 'pkg/netutil'],
  ['app/daemon/process-life.ts', 'pkg/osutil'],
  ['app/commands/v2-proxy-command.ts', 'proxy/httpproxy'],
  ['app/proxy/v2', 'proxy/httpproxy'],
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
