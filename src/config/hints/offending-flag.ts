/** Prefixes of etcd's error messages that do not name their flag, and that flag. */
const FLAG_BY_ERROR: readonly (readonly [string, string])[] = [
  ['unknown logger option ', '--logger'],
  ['multi logoutput ', '--log-outputs'],
  ['open sink ', '--log-outputs'],
  ['unknown log format: ', '--log-format'],
  ['improperly formatted log rotation ', '--log-rotation-config-json'],
  ['invalid log rotation ', '--log-rotation-config-json'],
  ['unexpected clusterState ', '--initial-cluster-state'],
  ['unknown auto-compaction-mode ', '--auto-compaction-mode'],
  ['error parsing CompactionRetention: ', '--auto-compaction-retention'],
  ['distributed tracing ', '--distributed-tracing-sampling-rate'],
  ['unexpected TLS version ', '--tls-min-version, --tls-max-version'],
  ['min version ', '--tls-min-version, --tls-max-version'],
  ['unexpected TLS cipher suite ', '--cipher-suites'],
  ['cipher suites cannot ', '--cipher-suites, --tls-min-version'],
  ['auth: invalid auth options', '--auth-token'],
]

/** The flag that caused an error. Undefined if the message names it or the flag is unknown. */
export function offendingFlag(error: string): string | undefined {
  return FLAG_BY_ERROR.find(([start]) => error.startsWith(start))?.[1]
}
