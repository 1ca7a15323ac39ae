/**
 * The settings that ask for no protection. Add a new setting here only if ignoring it lets nobody
 * in and loses no data; otherwise add it to `protective-settings.ts`.
 */
const namesIn = (text: string): readonly string[] => text.trim().split(/\s+/)

const BY_REASON: Readonly<Record<string, string>> = {
  'the default is the strictest value': `
    cors peer-skip-client-san-verification discovery-insecure-skip-tls-verify enable-pprof
    strict-reconfig-check force-new-cluster unsafe-no-fsync listen-peer-urls listen-client-urls
    listen-client-http-urls listen-metrics-urls bind-addr peer-bind-addr debug`,
  'completes or tunes a protection that works without it, or fails the start': `
    key-file peer-key-file self-signed-cert-validity tls-max-version auth-token bcrypt-cost
    auth-token-ttl auth-failure-delay audit-log-level backup-interval backup-log-interval
    backup-retention backup-compression`,
  'a credential of this member, without which the other side rejects it': `
    client-cert-file client-key-file peer-client-cert-file peer-client-key-file join-token join-user
    join-password discovery-cert discovery-key discovery-user discovery-password`,
  'selects an API that has the same authentication as the others': `
    enable-grpc-gateway enable-console v2-deprecation experimental-enable-v2v3 experimental-v3demo
    experimental-gRPC-addr`,
  'identity and bootstrap, which the checks of the data directory cover': `
    name data-dir wal-dir initial-advertise-peer-urls advertise-client-urls addr peer-addr
    initial-cluster initial-cluster-state initial-cluster-token join discovery discovery-token
    discovery-endpoints discovery-fallback discovery-proxy discovery-srv discovery-srv-name`,
  'timing, limits and maintenance': `
    snapshot-count heartbeat-interval election-timeout initial-election-tick-advance max-snapshots
    max-wals memory-mlock memory-limit client-threads runtime-tuning quota-backend-bytes
    pressure-compaction-retention auto-disarm-nospace auto-repair backend-bbolt-freelist-type
    backend-batch-interval backend-batch-limit max-txn-ops max-request-bytes max-concurrent-streams
    grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout socket-reuse-port
    socket-reuse-address raft-read-timeout raft-write-timeout feature-gates pre-vote
    discovery-dial-timeout discovery-request-timeout discovery-keepalive-time
    discovery-keepalive-timeout auto-compaction-retention auto-compaction-mode
    experimental-auto-compaction-retention corrupt-check-time compact-hash-check-time
    compaction-batch-limit compaction-sleep-interval watch-progress-notify-interval
    bootstrap-defrag-threshold-megabytes max-learners redirect-clients leader-priority
    auto-promote-learners permanent-learners replace-dead-members-after downgrade-check-time
    snapshot-catchup-entries proxy-failure-wait proxy-refresh-interval proxy-dial-timeout
    proxy-write-timeout proxy-read-timeout`,
  'logs, metrics and traces': `
    metrics logger log-outputs log-level log-format enable-log-rotation log-rotation-config-json
    log-package-levels warning-unary-request-duration warning-apply-duration
    enable-distributed-tracing distributed-tracing-address distributed-tracing-service-name
    distributed-tracing-instance-id distributed-tracing-sampling-rate`,
  'not a setting': 'config-file check-config version',
}

/** The settings of a member that ask for no protection. */
export const UNPROTECTIVE: readonly string[] = Object.values(BY_REASON).flatMap(namesIn)

type Classes = Readonly<Record<'checked' | 'alwaysInEffect' | 'unprotective', readonly string[]>>

/** The flags of each subcommand. `protection/missing-protection.test.ts` tests those that are checked. */
export const SUBCOMMAND_FLAGS: Readonly<Record<string, Classes>> = {
  'grpc-proxy': {
    checked: namesIn('trusted-ca-file client-crl-file cacert cert metrics-addr'),
    alwaysInEffect: namesIn('cert-file auto-tls listen-cipher-suites tls-min-version namespace'),
    unprotective: namesIn(`
      listen-addr discovery-srv discovery-srv-name insecure-discovery endpoints
      endpoints-auto-sync-interval dial-keepalive-time dial-keepalive-timeout permit-without-stream
      advertise-client-url resolver-prefix resolver-ttl enable-pprof data-dir max-send-bytes
      max-recv-bytes memory-limit grpc-keepalive-min-time grpc-keepalive-interval
      grpc-keepalive-timeout key insecure-skip-tls-verify key-file self-signed-cert-validity
      tls-max-version experimental-serializable-ordering experimental-leasing-prefix
      experimental-enable-grpc-logging debug max-concurrent-streams`),
  },
  // TLS passes through the gateway, so clients and members verify each other.
  gateway: {
    checked: [],
    alwaysInEffect: [],
    unprotective: namesIn(`
      listen-addr discovery-srv discovery-srv-name insecure-discovery trusted-ca-file endpoints
      retry-delay`),
  },
  discovery: {
    checked: namesIn('etcd-cacert etcd-cert'),
    alwaysInEffect: ['cert-file'],
    unprotective: namesIn(`
      addr host etcd etcd-key etcd-user etcd-password-file key-file data-dir listen-client-url
      listen-peer-url`),
  },
}
